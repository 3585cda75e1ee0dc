# Comes after apt.sh, for an upgrade to the next release. That has to remove packages.
# shellcheck disable=SC2034
UPGRADE='--no-install-recommends dist-upgrade'
# In Debian 13 systemd only recommends what opens encrypted disks at boot.
! grep -qs '^[[:space:]]*[^#[:space:]]' /etc/crypttab || UPGRADE="$UPGRADE systemd-cryptsetup"

# switched OLD NEW FILE: prints that file of sources for the suite NEW. The path of a key changes only if there is such a file.
switched() {
	OLD=$1 NEW=$2 perl -pe 's{((?:(?<=[=\s,])|(?<=By:))/[^\s,\]]+)|\b$ENV{OLD}\b}{
		if (defined(my $path = $1)) { (my $new = $path) =~ s/\b$ENV{OLD}\b/$ENV{NEW}/g; -e $new ? $new : $path } else { $ENV{NEW} }
	}ge' <"$3"
}

# refuse_setting PATTERN WHAT FILE...: names the first line that matches, outside a comment.
refuse_setting() {
	pattern=$1 what=$2
	shift 2
	place=$(grep -HnsiE "^[^#]*$pattern" "$@" | grep -vE '^[^:]*:[0-9]+:\s*//' | head -n 1 | cut -d : -f 1,2)
	[ -z "$place" ] || { echo "$place: $what" >&2 && exit 1; }
}

# What would tie apt to the suite $1 after its sources have been switched to $2.
refuse_ties() {
	refuse_setting '\s(old)+stable\b' "this source would stay with the old release; write $1 in place of oldstable" \
		/etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources
	! apt-config dump APT::Default-Release | grep -qE "\b($1|oldstable)\b" ||
		refuse_setting "Default-Release.*\b($1|oldstable)\b" "this keeps apt from using $2; remove it" /etc/apt/apt.conf /etc/apt/apt.conf.d/*
}

# Prints "Kept NAME" for each package that a pin or a hold keeps from the upgrade, and fails for one that the pair can't do without.
kept_back() {
	upgraded() { upgrade --simulate "$@" 2>/dev/null | sed -n 's/^Inst \([^ ]*\) \[.*/\1/p'; }
	upgraded >"$staged/upgraded"
	for name in $(upgraded --ignore-hold -o Dir::Etc::Preferences=/dev/null -o "Dir::Etc::PreferencesParts=$staged/lists/partial" | grep -vxFf "$staged/upgraded"); do
		case $name in
		pacemaker* | corosync* | drbd* | libvirt* | qemu* | xen* | ocfs2* | sbd | lvm2 | linux-image* | resource-agents* | fence-agents* | libc6 | systemd)
			echo "$name would stay at the old release; lift its pin in /etc/apt/preferences or preferences.d, or its hold (apt-mark showhold)" >&2
			return 1
			;;
		esac
		echo "Kept $name"
	done
}

# with_sources OLD NEW COMMAND...: runs it with the package lists of the suite NEW, and leaves the node's own sources as they are.
with_sources() {
	refuse_ties "$1" "$2"
	staged=$(mktemp -d) || exit 1
	trap 'rm -rf "$staged"' EXIT
	mkdir -p "$staged/sources.list.d" "$staged/lists/partial" && chmod -R 755 "$staged" && : >"$staged/sources.list" || exit 1
	for file in /etc/apt/sources.list /etc/apt/sources.list.d/*; do
		[ ! -f "$file" ] || switched "$1" "$2" "$file" >"$staged/${file#/etc/apt/}"
	done
	shift 2
	APT="$APT -o Dir::Etc::SourceList=$staged/sources.list -o Dir::Etc::SourceParts=$staged/sources.list.d -o Dir::State::Lists=$staged/lists"
	APT="$APT -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache="
	# shellcheck disable=SC2086
	apt-get $APT -o APT::Update::Error-Mode=any update >/dev/null && kept_back && "$@"
}
