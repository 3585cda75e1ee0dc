# Connects standard input and output to a socket: its path, or HOST:PORT. Ends when either side does.
use strict;
use IO::Select;
use IO::Socket::INET;
use IO::Socket::UNIX;

my ($address) = @ARGV;
my $socket = ($address =~ m{^/} ? IO::Socket::UNIX->new(Peer => $address) : IO::Socket::INET->new($address)) or die "$address: $!\n";
my $sides = IO::Select->new(\*STDIN, $socket);
while (my @ready = $sides->can_read) {
    for my $from (@ready) {
        my $to = $from == $socket ? \*STDOUT : $socket;
        sysread $from, my $bytes, 65536 or exit;
        while (length $bytes) {
            my $written = syswrite $to, $bytes or exit;
            substr $bytes, 0, $written, '';
        }
    }
}
