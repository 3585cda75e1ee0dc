# Describes the file $1 for `File::parse`. Prints nothing if there is no such file. $2 is `raw`, `auto` or `default`; see `Reading`.
[ -n "$1" ] || exit 0
if [ -b "$1" ]; then size=$(blockdev --getsize64 "$1") || exit 0
elif [ -f "$1" ]; then size=$(stat -L -c %s -- "$1")
else exit 0; fi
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

[ -b "$file" ] || snapshots "$file"

# A guest can write anything to its raw disk, also the header of an image that names a file of the host.
if [ "${2-}" = raw ] || { [ "${2-}" = default ] && [ -b "$file" ]; }; then
    echo source-raw
    exit 0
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

# The files that it names, and those that these name. The list is cut off, since names can form a circle.
chain() (
    image=$1
    content() { cat -- "$image"; }
    other_files | while IFS= read -r name; do
        case $name in /* | *:* | '('*) ;; *) name=$(dirname -- "$image")/$name ;; esac
        printf 'source-other 0 %s\n' "$name" || exit
        if [ "$2" -lt 16 ] && { [ -f "$name" ] || [ -b "$name" ]; }; then chain "$name" $(($2 + 1)) || exit; fi
    done
)
content() { ${unpack:-cat} <"$file"; }
if [ -n "$unpack" ]; then other_files | sed 's/^/source-other 0 /'; else chain "$file" 1 2>/dev/null; fi |
    sed '51{s/.*/source-other 0 (and more)/;q;}'

# An incremental qcow2 image needs the image that it is based on.
case $head in
514649fb0000000[23]*)
    if [ "$(number 12)" -gt 0 ] && [ "$(number 16)" -gt 0 ]; then
        base=$(name_at "$(number 12)" "$(number 16)")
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
            unpack=
            # OVF allows gzip for each file.
            case $(dd if="$file" bs=1 skip=$((start * 512)) count=2 2>/dev/null | hex) in
            1f8b) unpack='gzip -dc' && echo "source-gzip $((start * 512)) $(dd if="$file" bs=512 skip=$start count=256 2>/dev/null | gzip -dc 2>/dev/null | head -c 64 | hex)" ;;
            esac
            content() { tail -c +$((start * 512 + 1)) -- "$file" | head -c "$size" | ${unpack:-cat}; }
            other_files | head -n 50 | sed "s/^/source-other $((start * 512)) /"
            echo "source-member $((start * 512)) $size $(dd if="$file" bs=512 skip=$start count=1 2>/dev/null | head -c 64 | hex) $name"
        done
fi

# Only qemu-img knows the size of the disk in some formats. It gets only those that name no other files, and does not guess.
format=
case $head in
7668647866696c65*) format=vhdx ;;
576974686f75*) format=parallels ;;
426f636873*) format=bochs ;;
434f5744*) echo "source-disk $(($(little 12) * 512))" ;;
23204469736b2044*) part 0 1048576 | awk '$1 == "RW" { sum += $2 } END { if (sum) printf "source-disk %.0f\n", sum * 512 }' ;;
*) [ "$(tail -c 512 -- "$file" | head -c 4 | hex)" != 6b6f6c79 ] || format=dmg ;;
esac
if [ -n "$format" ] && command -v qemu-img >/dev/null; then
    qemu-img info -U --output=json -f $format -- "$file" 2>/dev/null | sed -n 's/^    "virtual-size": *\([0-9]*\).*/source-disk \1/p'
fi
exit 0
