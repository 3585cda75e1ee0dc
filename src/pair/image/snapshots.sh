# shellcheck shell=sh
# snapshots FILE: for a base disk, the snapshots beside it that have its later writes; and whether it is only such a snapshot itself.
snapshots() {
    perl -e '
        sub part { open(my $in, "<", $_[0]) or return ""; seek $in, $_[1], 0; read $in, my $bytes, $_[2]; $bytes }
        my ($folder, $own) = $ARGV[0] =~ m,^(.*/)?(.*),s;
        chdir($folder // ".") && opendir(my $list, ".") or exit;
        my ($stem, $descriptor, $head) = ($own =~ s/\.[^.]*$//r, $own =~ s/-flat\.vmdk$/.vmdk/r, part($own, 0, 512));
        # The flag HasParent, in the file parameters of the metadata region.
        if ($head =~ /^vhdxfile/ && part($own, 0x30000, 65536) =~ /\x06\xa2\x7c\x8b.{12}(.{8})/s) {
            my $region = unpack "Q<", $1;
            print "source-partial\n" if part($own, $region, 65536) =~ /\x37\x67\xa1\xca.{12}(.{4})/s && 2 & ord part($own, $region + 4 + unpack("V", $1), 1);
        }
        for my $name (sort(grep { $_ ne $own && (/\.vmdk$/i || /^\Q$stem/) } readdir $list), glob "Snapshots/*.vdi") {
            my $text = -f $name ? part($name, 0, 65536) : next;
            my ($parent) = $text =~ /^(?:KDMV|# Disk Desc).*?parentFileNameHint="([^"]*)/s;
            print "source-partial\n" if $parent && $text =~ /SPARSE "\Q$own\E"/;
            $parent = substr $text, unpack("x12 N", $text), unpack("x16 N", $text) if $text =~ /^QFI\xfb.{16}/s;
            # A VDI has the UUID of its parent.
            next unless $parent =~ m,(^|[/\\])\Q$descriptor\E$, || $name =~ /^\Q$stem\E_[-0-9a-f]{36}\.avhdx?$/i ||
                $name =~ /\.vdi$/ && $head =~ /^.{64}\x7f\x10\xda\xbe/s && substr($text, 424, 16) eq substr($head, 392, 16);
            print "source-snapshot ", $name =~ s/[\0-\x1f]/?/gr, "\n";
        }' -- "$1"
}
