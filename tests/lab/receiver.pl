# A mail server and a webhook receiver: receiver.pl ADDRESS FILE. Each message becomes a line "mail SUBJECT", "POST BODY" or "GET".
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;

my ($address, $file) = @ARGV;
my ($smtp, $http) = map { IO::Socket::INET->new(LocalAddr => "$address:$_", Listen => 8, ReuseAddr => 1) or die "$_: $!\n" } 2525, 8080;
$SIG{PIPE} = 'IGNORE';

sub note {
    open my $log, '>>', $file or die "$file: $!\n";
    print $log "@_\n";
}

sub mail {
    my ($client) = @_;
    print $client "220 soak\r\n";
    while (my $line = <$client>) {
        last if $line =~ /^QUIT/;
        if ($line =~ /^DATA/) {
            print $client "354 go on\r\n";
            local $/ = "\r\n.\r\n";
            note 'mail', (<$client> // '') =~ /^Subject: ([^\r]*)/m;
        }
        print $client "250 ok\r\n";
    }
}

sub request {
    my ($client) = @_;
    local $/ = "\r\n\r\n";
    my $head = <$client> // return;
    my $body = '';
    read($client, $body, $head =~ /^Content-Length: (\d+)/mi ? $1 : 0);
    note $head =~ /^(\w+)/, $body;
    print $client "HTTP/1.1 204 No Content\r\n\r\n";
}

while (my @ready = IO::Select->new($smtp, $http)->can_read) {
    for my $server (@ready) {
        my $client = $server->accept or next;
        $server == $smtp ? mail($client) : request($client);
    }
}
