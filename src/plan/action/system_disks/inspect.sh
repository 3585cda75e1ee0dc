# shellcheck shell=sh
# Follows the function `probe`. Changes nothing.

# disks_with SERIAL: the paths of the disks that have this serial number.
disks_with() {
    lsblk -dnpr -o NAME,TYPE,SERIAL | awk -v serial="$1" '$2 == "disk" && $3 == serial "" { print $1 }'
}

# inspect SERIAL: a line "key=value" for each fact about that disk.
inspect() {
    disk=$(disks_with "$1")
    if [ ! -b "$disk" ]; then
        [ -z "$disk" ] || echo ambiguous=yes
        lsblk -dnp -e 1,2,7,11 -o NAME,SIZE,MODEL,SERIAL | tr -s ' ' | sed 's/^/candidate=/'
        return
    fi
    lsblk -snpr -o NAME "$(findmnt -no SOURCE /run/hapair-live/medium)" | grep -qxF "$disk" && echo medium=yes
    echo "sector=$(blockdev --getss "$disk")"
    echo "table-id=$(sfdisk --disk-id "$disk" 2>/dev/null)"
    echo "root-name=$(sfdisk --part-label "$disk" 2 2>/dev/null)"
    probe "$disk" '' '' ''
}
