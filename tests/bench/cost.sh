# shellcheck shell=sh disable=SC2016,SC2154
# What a command costs: seconds, and the processes and SSH commands on both nodes. Source it after tests/lab/lib.sh and median.sh.

# Bash reads this file before each command that sshd gives it, so counting starts no process.
count_commands() {
	for node in 1 2; do
		on $node 'grep -q bench-commands .bashrc || sed -i "1i echo >>/run/bench-commands" .bashrc'
	done
}

# The kernel's count includes threads, and what the cluster starts meanwhile.
counters() {
	for node in 1 2; do on $node 'echo $(grep ^processes /proc/stat) $(wc -l </run/bench-commands)'; done |
		awk '{ processes += $2; commands += $3 } END { print processes, commands }'
}

# cost NAME COMMAND...: adds a line to $work/times. Two of the SSH commands are those that read the counters.
cost() {
	name=$1 before="$(counters) $(date +%s.%N)"
	shift
	"$@" || fail "$name has failed"
	echo "$before $(date +%s.%N) $(counters)" | awk -v name="$name" '{ print name, $4 - $3, $5 - $1, $6 - $2 - 2 }' | tee -a "$work/times" >&2
}

# cost_row WORDS NAME BASE: the medians, and the time as a multiple of that of BASE.
cost_row() {
	echo "$(median "$2" 2) $(median "$3" 2) $(median "$2" 3) $(median "$2" 4)" |
		awk -v words="$1" '{ printf "%-34s %6.1f s %5.2f x %6d processes %4d SSH commands\n", words, $1, $1 / $2, $3, $4 }'
}
