# Checks that the newest kernel, which the boot loader will start, has the modules "$@" and an initial RAM disk.
lacking() {
	version=$(find /boot -maxdepth 1 -name 'vmlinuz-*' | sed 's,.*/vmlinuz-,,' | sort -V | tail -n 1)
	# Without any RAM disk, the machine gets its kernel from elsewhere, and no package has changed that.
	[ -n "$version" ] && [ -n "$(find /boot -maxdepth 1 -name 'initrd.img-*')" ] || return 0
	[ -s "/boot/initrd.img-$version" ] || echo "Linux $version has no initial RAM disk"
	for module; do modinfo -k "$version" "$module" >/dev/null 2>&1 || echo "Linux $version has no module $module"; done
}

apply() {
	lacking "$@" >&2
	echo "the node was not restarted; install what is missing, or remove that kernel" >&2
	exit 1
}

check() {
	[ -z "$(lacking "$@")" ]
}
