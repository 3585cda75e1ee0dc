# screenshot.pl HOST:PORT: the screen of a VNC server without a password, as a PPM image (RFC 6143). Fails if it is all black.
use strict;
use IO::Socket::INET;

my $server = IO::Socket::INET->new($ARGV[0]) or die "$ARGV[0]: $!\n";
sub take { read($server, my $bytes, $_[0]) == $_[0] or die "the connection has ended\n"; $bytes }

print $server take(12);
take(unpack 'C', take(1));
print $server "\1";
take(4) eq "\0\0\0\0" or die "it wants a password\n";
print $server "\1";
my ($width, $height, $name) = unpack 'n n x16 N', take(24);
take($name);
# Red, green, blue and an unused byte; raw encoding; the whole screen.
print $server pack('C x3 C4 n3 C3 x3', 0, 32, 24, 0, 1, 255, 255, 255, 0, 8, 16), pack('C x n N', 2, 1, 0), pack('C C n4', 3, 0, 0, 0, $width, $height);
my $image = "\0" x (3 * $width * $height);
for (1 .. unpack 'x2 n', take(4)) {
    my ($x, $y, $columns, $rows) = unpack 'n4', take(12);
    substr $image, 3 * (($y + $_) * $width + $x), 3 * $columns, join '', unpack '(a3 x)*', take(4 * $columns) for 0 .. $rows - 1;
}
$image =~ /[^\0]/ or die "the screen is black\n";
print "P6 $width $height 255\n$image";
