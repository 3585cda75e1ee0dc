# shellcheck shell=sh
# Finds the files that QEMU would open together with an image. It reads the headers itself, because `qemu-img info` already opens some of
# them. The caller defines `content`, which prints the image.

# part OFFSET LENGTH
part() { content 2>/dev/null | tail -c +$(($1 + 1)) 2>/dev/null | head -c "$2"; }
hex() { od -An -v -tx1 | tr -d ' \n'; echo; }
# The big-endian number in the 4 bytes at $1.
number() { echo $((0x0$(part "$1" 4 | hex))); }
little() { echo $((0x0$(part "$1" 4 | hex | sed 's/\(..\)\(..\)\(..\)\(..\)/\4\3\2\1/'))); }
# One line with the name at $1, of $2 bytes.
name_at() { { [ "$1" -gt 4194304 ] || part "$1" $(($2 % 4096)); } | tr '\000-\037\177' '[?*]' | grep -a . || echo '(a file without a name)'; }

vmdk_text() { part "$1" "$2" | tr '\000-\037\177' '[ *]'; }
vmdk_parent() { vmdk_text "$1" "$2" | grep -ao 'parentFileNameHint..[^"]*' | cut -c 21- | grep -a .; }
# A descriptor has no data, so it counts even if its list is not understood here.
vmdk_extents() {
    vmdk_text "$1" 1048576 | grep -aoE '(RW|RDONLY|NOACCESS) +[-+0-9]+ *[A-Z]+ *"[^"]+' | sed 's/^[^"]*"//' | grep -a . ||
        echo '(the files that its descriptor lists)'
}

# other_files [FORMAT]: one name a line, as the image has it. FORMAT is what QEMU will be told; without it, the signature decides.
other_files() (
    export LC_ALL=C
    magic=$(part 0 8 | hex)
    case $magic.${1-} in
    514649fb*)
        [ "$(part 8 8 | hex)" = 0000000000000000 ] || [ "$(number 16)" = 0 ] || name_at "$(number 12)" "$(number 16)"
        # From version 3 on, an incompatible feature says that the data is elsewhere, and a header extension says where.
        [ "$(number 4)" -ge 3 ] && [ $(($(number 76) & 4)) != 0 ] || return 0
        at=$(number 100)
        for _ in 1 2 3 4 5 6 7 8; do
            [ "$at" -lt 2097152 ] || break
            extension=$(number $((at + 4)))
            [ "$(part "$at" 4 | hex)" != 44415441 ] || { name_at $((at + 8)) "$extension" && return; }
            at=$((at + 8 + (extension + 7) / 8 * 8))
        done
        echo '(an external data file)'
        ;;
    51454400*) [ $(($(little 16) & 1)) = 0 ] || name_at "$(little 56)" "$(little 60)" ;;
    4b444d56*)
        vmdk_parent 512 10240
        # Without a capacity of its own it is only a descriptor.
        [ "$(part 12 8 | hex)" != 0000000000000000 ] || { vmdk_extents $(($(little 28) * 512)) && vmdk_parent 0 10240; }
        ;;
    434f5744*) vmdk_parent 512 10240 ;;
    # "# Disk D"; QEMU takes any other VMDK for a descriptor too.
    23204469736b2044* | *.vmdk) vmdk_extents 0 && vmdk_parent 0 10240 ;;
    esac
    return 0
)
