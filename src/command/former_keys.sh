# shellcheck shell=sh

# Prints the file $1, if it exists.
content() { [ ! -e "$1" ] || cat "$1"; }

# Prints the public keys in the folder $1. The file beside a private key may be missing, so the keys that hapair uses are derived too.
held() {
	for key in "$1"/*.pub; do content "$key" && echo || return; done
	for key in "$1"/id_ed25519 "$1"/hapair_ed25519; do
		[ ! -e "$key" ] || ssh-keygen -y -P '' -f "$key" </dev/null || return
	done
}

# Removes the lines with the keys $2... from the file $1.
remove() {
	set -e
	file=$(readlink -f "$1")
	shift
	cp -p "$file" "$file.hapair-new"
	printf '%s\n' "$@" | grep -avF -f - "$file" >"$file.hapair-new" || [ $? = 1 ]
	sync "$file.hapair-new"
	mv -f "$file.hapair-new" "$file"
	sync "${file%/*}"
}
