# shellcheck shell=sh
# On the witness: runs Tang on the port $1, beside any port that its owner has set up.
port=$1 settings=/etc/systemd/system/tangd.socket.d/60-hapair.conf

look() {
	if ! command -v apt-get >/dev/null || [ ! -d /run/systemd/system ]; then
		echo unfit
	elif [ -e $settings ] && systemctl is-enabled --quiet tangd.socket 2>/dev/null && ss -Hltn "sport = :$port" | grep -q .; then
		echo ready
	else
		echo missing
	fi
}

apply() {
	set -e
	# dpkg goes on if the connection is lost.
	trap '' HUP PIPE
	mkdir -p "${settings%/*}"
	if dpkg-query -W -f '${Status}' tang 2>/dev/null | grep -q ' ok installed$'; then
		[ -e $settings ] || printf '# Written by hapair.\n[Socket]\nListenStream=%s\n' "$port" >$settings
	else
		# The package's own port, 80, may belong to a web server.
		printf '# Written by hapair.\n[Socket]\nListenStream=\nListenStream=%s\n' "$port" >$settings
		export DEBIAN_FRONTEND=noninteractive
		{ dpkg --configure -a || :; apt-get -q update || :; } >/dev/null 2>&1 </dev/null
		apt-get -q -y --no-remove --no-install-recommends -o DPkg::Lock::Timeout=300 install tang >/dev/null </dev/null
	fi
	systemctl daemon-reload
	systemctl enable --quiet tangd.socket
	systemctl restart tangd.socket
	# Tang creates its keys at the first request. They must be on disk before a node depends on them.
	perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new("127.0.0.1:$ARGV[0]") or die "Tang does not answer: $@\n";
		print $s "GET /adv HTTP/1.0\r\n\r\n"; <$s> =~ / 200 / or die "Tang offers no key\n"' "$port"
	sync
}
