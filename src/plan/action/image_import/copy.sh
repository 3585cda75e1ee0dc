# Copies the disk in the file $source to the disk of a VM. It may be killed and started again: what is already there is not written twice.
disk=$1 source=$2 format=$3 unpack=$4 offset=$5 length=$6 target=$7 mib=$8 resource=$9
shift 9
backing=$1 copy=$2 follow=$3
# What was unpacked or is part of an archive has no files beside it.
[ -z "$unpack" ] && [ "$length" = 0 ] || follow=false
named=$source
note=/var/lib/hapair/import/$disk
nbd=
rules=/run/udev/rules.d/59-hapair-import-$disk.rules
trap '[ -z "$nbd" ] || qemu-nbd --disconnect "$nbd" >/dev/null 2>&1; rm -f "$note.unpacked" "$rules"' EXIT
trap 'exit 1' HUP INT TERM
fail() {
    printf '%s\n' "$*" >"$note.error"
    exit 1
}
last() { printf %s "$1" | tail -n 1; }

# An earlier copy was killed after its last step.
if [ -z "$resource" ] && [ -e "$target" ]; then
    rm -f "$note" "$note.error" "$note.image"
    exit
fi

content() { if [ "$length" -gt 0 ]; then tail -c +$((offset + 1)) | head -c "$length"; else cat; fi <"$source"; }
# QEMU would copy whatever file of this node the image names into the guest's disk.
refuse_other_files() {
    [ "$follow" != true ] || return 0
    others=$(other_files "$@" | head -n 5 | paste -s -d ' ')
    [ -z "$others" ] ||
        fail "$named refers to other files, which are not read: $others. Use an image that is complete in itself; only one that lies unpacked on a node may have others, with \`other_files: true\`"
}

# A printed script does not know the format. `default` is `auto`, except for a block device.
if [ "$format" = default ] && [ -b "$source" ]; then format=raw; fi
case $format in auto | default)
    refuse_other_files
    format=$(qemu-img info -U --output=json -- "$source" | sed -n 's/^    "format": "\(.*\)".*/\1/p')
    ;;
esac

# These formats can't be read from the beginning to the end.
if [ -n "$unpack" ] && [ "$format" != raw ]; then
    said=$({ content | $unpack; } 2>&1 >"$note.unpacked") ||
        fail "$source can't be decompressed into $note.unpacked: $(last "$said")"
    source=$note.unpacked unpack= length=0
fi

if [ "$format" = raw ] && [ -z "$unpack" ]; then
    from=$source
    if [ -b "$source" ]; then size=$(blockdev --getsize64 "$source"); else size=$(stat -L -c %s -- "$source"); fi
elif [ "$format" != raw ]; then
    case $format in qcow | qcow2 | qed | vmdk) refuse_other_files "$format" ;; esac
    # QEMU reads what is missing at the end of an image as zeros; only a check finds that.
    if [ "$length" -gt 0 ]; then
        file=$(printf %s "$source" | sed 's/,/,,/g')
        set -- --image-opts "driver=$format,file.driver=raw,file.offset=$offset,file.size=$length,file.file.driver=file,file.file.filename=$file"
    else
        set -- -f "$format" "$source"
    fi
    said=$(qemu-img check -q "$@" 2>&1)
    case $? in
    # No error; nothing worse than lost space; a format that has no check.
    0 | 3 | 63) ;;
    *) fail "$source is damaged or incomplete: $(last "$said")" ;;
    esac
    # Otherwise the node would activate the guest's LVM volumes and RAIDs.
    mkdir -p "${rules%/*}"
    echo 'KERNEL=="nbd*", ENV{UDEV_DISABLE_PERSISTENT_STORAGE_RULES_FLAG}="1", ENV{DM_UDEV_DISABLE_OTHER_RULES_FLAG}="1"' >"$rules"
    udevadm control --reload
    modprobe nbd || fail "the kernel module nbd can't be loaded"
    for device in /dev/nbd[0-9] /dev/nbd1[0-5]; do
        [ ! -e "/sys/block/${device#/dev/}/pid" ] || continue
        said=$(qemu-nbd --read-only --connect="$device" "$@" 2>&1) && nbd=$device && break
    done
    [ -n "$nbd" ] || fail "qemu-nbd can't open $source: $(last "$said")"
    from=$nbd size=0 tries=0
    until [ "$size" -gt 0 ]; do
        tries=$((tries + 1))
        [ $tries -le 100 ] || fail "$nbd does not show the disk in $source"
        sleep 0.1
        read -r size <"/sys/block/${nbd#/dev/}/size"
        size=$((size * 512))
    done
fi

# For a file that is to be as large as what it begins as.
[ "$mib" -gt 0 ] && wanted=$((mib << 20)) || wanted=$size

copied() {
    if [ -n "$unpack" ]; then
        { $unpack <"$source" || : >"$note.broken"; } | perl -e "$copy" - "$1" "$wanted" "$note"
    else
        perl -e "$copy" "$from" "$1" "$size" "$note"
    fi
}

rm -f "$note.broken"
if [ -n "$resource" ]; then
    said=$(as_primary "$resource" copied "$target" 2>&1) || fail "$(last "$said")"
else
    # QEMU's user has to pass through the folders, but nobody else may read the disk.
    (umask 022 && mkdir -p "${target%/*}") || fail "${target%/*} can't be created"
    umask 077
    truncate -s "$wanted" "$target.hapair-new" || fail "$target.hapair-new can't be created"
    said=$(copied "$target.hapair-new" 2>&1) || fail "$(last "$said")"
fi
[ ! -e "$note.broken" ] || fail "$source can't be decompressed: it is damaged or incomplete"
if [ -n "$resource" ]; then
    LVM_SUPPRESS_FD_WARNINGS=1 lvchange -q --deltag hapair-empty /dev/hapair*/"$backing" || fail "LVM does not remove the tag of $backing"
else
    # A link fails if something is there; a rename would replace it.
    ln "$target.hapair-new" "$target" || fail "$target exists already"
    rm -f "$target.hapair-new"
    sync "${target%/*}"
fi
rm -f "$note" "$note.error" "$note.image"
