# Describes the file $1 for `File::parse`. Prints nothing if there is no such file.
[ -n "$1" ] || exit 0
if [ -b "$1" ]; then size=$(blockdev --getsize64 "$1") || exit 0
elif [ -f "$1" ]; then size=$(stat -L -c %s -- "$1")
else exit 0; fi
hex() { od -An -v -tx1 | tr -d ' \n'; echo; }
# The number in the $2 bytes at $1, big-endian.
number() { printf '%d' "0x$(dd if="$file" bs=1 skip="$1" count="$2" 2>/dev/null | hex)"; }
file=$1
echo "source-size $size"
head=$(head -c 600 -- "$file" | hex)
echo "source-head $head"
printf 'source-cd '; dd if="$file" bs=1 skip=32769 count=5 2>/dev/null | hex
printf 'source-blocks '; dd if="$file" bs=1 skip=32848 count=4 2>/dev/null | hex
printf 'source-tail '
if [ -b "$file" ]; then dd if="$file" bs=512 skip=$((size / 512 - 1)) count=1 2>/dev/null | hex; else tail -c 512 -- "$file" | hex; fi

# Whether something writes to it. QEMU locks byte 101 of an image for that (block/file-posix.c), and Xen opens a device exclusively.
inode=$(stat -L -c %i -- "$file")
while read -r _ kind _ _ _ place first last; do
    case $kind.$place in OFDLCK.*:"$inode") [ "$first" -gt 101 ] || [ "$last" = EOF ] || [ "$last" -lt 101 ] || echo source-used ;; esac
done </proc/locks
if [ -b "$file" ]; then
    ! perl -e 'use Fcntl; exit sysopen(F, $ARGV[0], O_RDONLY | O_EXCL)' "$file" || echo source-used
elif command -v losetup >/dev/null; then
    [ -z "$(losetup -j "$file" 2>/dev/null)" ] || echo source-used
fi

# What a compressed file contains.
unpack=
case $head in
1f8b* | 1f9d*) unpack='gzip -dc' ;;
fd377a585a00*) unpack='xz -dc' ;;
28b52ffd*) unpack='zstd -dc' ;;
425a68*) unpack='bzip2 -dc' ;;
esac
[ -z "$unpack" ] || { printf 'source-inner '; $unpack <"$file" 2>/dev/null | head -c 600 | hex; }

# An incremental qcow2 image names the image that it is based on.
case $head in
514649fb0000000[23]*)
    length=$(number 16 4)
    if [ "$(number 8 8)" -gt 0 ] && [ "$length" -gt 0 ] && [ "$length" -lt 1024 ]; then
        base=$(dd if="$file" bs=1 skip="$(number 8 8)" count="$length" 2>/dev/null)
        case $base in /* | *:*) ;; *) base=$(dirname -- "$file")/$base ;; esac
        case $base in *:*) ;; *) [ -e "$base" ] || echo "source-without $base" ;; esac
    fi
    ;;
esac

# An OVA is a tar archive: offset, size and first bytes of each file in it.
if [ "$(dd if="$file" bs=1 skip=257 count=5 2>/dev/null)" = ustar ]; then
    LC_ALL=C tar -tvRf "$file" 2>/dev/null |
        sed -n 's/^block \([0-9]*\): -[^ ]* [^ ]* *\([0-9][0-9]*\) [^ ]* [^ ]* \(.*\)$/\1 \2 \3/p' |
        while read -r block size name; do
            start=$((block + 1))
            case $name in
            *.ovf)
                ! dd if="$file" bs=512 skip=$start count=$((size / 512 + 1)) 2>/dev/null | grep -qi -e EncryptionSection -e xmlenc ||
                    echo "source-encrypted"
                ;;
            esac
            # OVF allows gzip for each file.
            case $(dd if="$file" bs=1 skip=$((start * 512)) count=2 2>/dev/null | hex) in
            1f8b) echo "source-gzip $((start * 512)) $(dd if="$file" bs=512 skip=$start count=256 2>/dev/null | gzip -dc 2>/dev/null | head -c 64 | hex)" ;;
            esac
            echo "source-member $((start * 512)) $size $(dd if="$file" bs=512 skip=$start count=1 2>/dev/null | head -c 64 | hex) $name"
        done
fi

# Only qemu-img knows the size of the disk in some formats.
if command -v qemu-img >/dev/null; then
    qemu-img info -U --output=json -- "$file" 2>/dev/null | sed -n 's/^    "virtual-size": *\([0-9]*\).*/source-disk \1/p'
fi
exit 0
