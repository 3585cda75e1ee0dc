# serve.pl FILE: answers every HTTP request on 127.0.0.1:8047 with this file.
use strict;
use IO::Socket::INET;

$SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1:8047', Listen => 1, ReuseAddr => 1) or die "$!\n";
while (my $client = $server->accept) {
    1 while <$client> =~ /\S/;
    print $client "HTTP/1.1 200 OK\r\nContent-Length: ", -s $ARGV[0], "\r\n\r\n";
    open my $file, '<', $ARGV[0] or die "$!\n";
    while (read $file, my $bytes, 1 << 20) { print $client $bytes or last }
}
