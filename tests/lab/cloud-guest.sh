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

in_menu() { shows 'Which setting do you want to change?'; }
# Whether some questions are asked or proposed depends on this machine's SSH keys and on the lab's network.
asks_or() { last_shows "$1" || shows "$2"; }
answer_if_asked() { # answer_if_asked QUESTION TEXT WHAT-FOLLOWS
	pause=0.5 within 600 "the question \"$1\"" asks_or "$1" "$3"
	shows "$3" || answer "$1" "$2"
}
change() { # change SETTING QUESTION TEXT, in the review's menu
	pause=0.5 within 600 "the menu of settings" in_menu
	enter "$1"
	answer "$2" "$3"
}

# From the question for the BMCs to the menu of settings. Each BMC of the lab has its own password.
answer_up_to_settings() {
	answer 'Addresses of the BMCs' "${LAB_BMC_1%% *} ${LAB_BMC_2%% *}"
	answer 'User name for the BMCs' "$(echo "$LAB_BMC_1" | cut -d ' ' -f 2)"
	answer 'Password for the BMCs' "$(cat "${LAB_BMC_1##* }")"
	answer 'Login to a witness' accept
	for question in 'should alerts go' 'be backed up'; do answer "$question" none; done
	answer 'Save the answers and quit' change
	change 'BMC login' 'Which login has' another
	answer 'User name for the BMC of node2' ''
	answer 'Password for the BMC of node2' "$(cat "${LAB_BMC_2##* }")"
}

# From the menu of settings to the end of the install.
install_cloud_guest() {
	change 'Name of VM 1' 'Name of the virtual machine' web
	change 'Source of web' 'What does web start from' 'a cloud'
	answer 'URL or path of the cloud image' $url
	answer 'SHA-256 checksum' "$(sha256sum <"$guests/cloud.img.gz" | cut -d ' ' -f 1)"
	answer_if_asked 'Your public SSH key' "$work/key.pub" 'want to change?'
	change 'SSH key for web' 'Your public SSH key' "$work/key.pub"
	change 'Memory of web' 'Enter for' 320M
	change 'Virtual CPUs of web' 'Enter for' 1
	change 'Disk size of web' 'Enter for' 640M
	change 'Address of web' 'A free address for web' 198.18.77.50/24
	answer_if_asked "router's address" 198.18.77.254 'want to change?'
	change 'Gateway of web' "router's address" 198.18.77.254
	change 'Web page' 'serve a web page' no
	pause=0.5 within 600 "the menu of settings" in_menu
	enter ''
	answer 'Install now?' ''
	within 3600 "the install" shows 'ended with'
	shows 'ended with 0' || fail "the wizard has failed: $(screen)"
	screen | sed -n 's/^ *ssh //p' >"$work/login"
	shown "the wizard ends with: ssh $(cat "$work/login")"
}

guest() { ssh -i "$work/key" -o UserKnownHostsFile="$work/known" -o StrictHostKeyChecking=accept-new -o BatchMode=yes -o ConnectTimeout=60 -q "$(cat "$work/login")" "$@"; }
