# Fails if the image $1 of the format $2 is damaged, and says why on stderr. Succeeds where there is no qemu-img.
command -v qemu-img >/dev/null || exit 0
qemu-img info -U --backing-chain -f "$2" -- "$1" >/dev/null || exit 1
qemu-img check -U -q -f "$2" -- "$1" >/dev/null
case $? in
# No error; nothing worse than lost space; a format that has no check.
0 | 3 | 63) ;;
*) exit 1 ;;
esac
