# shellcheck shell=sh disable=SC2154
# The wizard's first VM, from a cloud image at a URL, and the login to it. After lib.sh and tests/guests/build.

guests=$PWD/target/guests
url=http://127.0.0.1:8047/cloud.img.gz
perl tests/guests/serve.pl "$guests/cloud.img.gz" &
servers="$servers $!"
[ -e "$work/key" ] || ssh-keygen -q -t ed25519 -N '' -f "$work/key"

# User-Mode Linux maps each page of a process by itself, and kills the emulator of the cloud guest when that is too many.
needs_mappings() { [ "$(cat /proc/sys/vm/max_map_count)" -ge 262144 ] || fail "it needs: sysctl vm.max_map_count=262144"; }

last_shows() { screen | tail -n "${lines:-12}" | grep -qF -e "$1"; }
answer() { # answer QUESTION TEXT; a list takes the first letters of a choice
	pause=0.5 within 600 "the question \"$1\"" last_shows "$1"
	sleep 0.5
	enter "$2"
}

# From the question for the hypervisor to the end of the install.
install_cloud_guest() {
	answer 'Which hypervisor' ''
	answer 'Which bridge should hapair create' ''
	answer 'Should hapair create a virtual machine' ''
	answer 'Name of the virtual machine' web
	answer 'What does web start from' 'a cloud'
	answer 'URL or path of the cloud image' $url
	answer 'Memory of web' 320M
	answer 'Virtual CPUs of web' 1
	answer 'Size of the disk of web' 640M
	answer 'Which bridge is web connected to' ''
	answer 'SHA-256 checksum' "$(sha256sum <"$guests/cloud.img.gz" | cut -d ' ' -f 1)"
	answer 'Your public SSH key' "$work/key.pub"
	answer 'A free address for web' 198.18.77.50/24
	answer 'Gateway of web' 198.18.77.254
	for question in 'Name server of web' 'Where should web run' 'Another virtual machine' 'When does a silent' 'have a UPS'; do answer "$question" ''; done
	for question in 'told of problems' 'be backed up'; do answer "$question" no; done
	for question in 'a web page' 'In which file' 'Install now?'; do answer "$question" ''; done
	within 3600 "the install" shows 'ended with'
	shows 'ended with 0' || fail "the wizard has failed: $(screen)"
	screen | sed -n 's/^ *ssh //p' >"$work/login"
	shown "the wizard ends with: ssh $(cat "$work/login")"
}

guest() { ssh -i "$work/key" -o UserKnownHostsFile="$work/known" -o StrictHostKeyChecking=accept-new -o BatchMode=yes -o ConnectTimeout=60 -q "$(cat "$work/login")" "$@"; }
