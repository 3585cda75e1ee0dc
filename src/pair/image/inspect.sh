# What qemu-img finds in the image $1 of the format $2, as JSON, and on stderr what is wrong. Prints nothing where there is no qemu-img.
command -v qemu-img >/dev/null || exit 0
qemu-img info -U --backing-chain --output=json -f "$2" -- "$1" || exit 1
qemu-img check -U -q -f "$2" -- "$1" >/dev/null
case $? in
# No error; nothing worse than lost space; a format that has no check.
0 | 3 | 63) ;;
*) exit 1 ;;
esac
