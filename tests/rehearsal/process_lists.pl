# Searches the arguments of all processes for secrets (standard input, one per line), for as many seconds as the first
# argument says. Prints "seen PROGRAM PARENT" for each find, and "looks COUNT" at the end. Starts no process, because
# that is slow on the machines of a rehearsal.
use strict;
use warnings;

chomp(my @secrets = <STDIN>);
@secrets or exit 1;
my $any = join '|', map { quotemeta } @secrets;

sub text {
    open my $file, '<', $_[0] or return '';
    local $/;
    return <$file> // '';
}

# Seconds since boot, which do not jump when the clock is set.
sub up { return int text('/proc/uptime') =~ s/ .*//sr }

# A process gets its arguments when it starts, so one that has been scanned a few times is not read again.
my $moments = 5;
my ($end, $looks, %looked) = (up() + $ARGV[0], 0);
while (up() < $end) {
    %looked = map { $_ => ($looked{$_} // 0) + 1 } glob '/proc/[0-9]*';
    for my $process (grep { $looked{$_} <= $moments } keys %looked) {
        my $words = text("$process/cmdline");
        $words =~ /$any/ or next;
        my ($program) = split /[\0 ]/, $words;
        my ($parent) = text("$process/status") =~ /^PPid:\s*(\d+)/m;
        my $name = defined $parent ? text("/proc/$parent/comm") : '';
        chomp $name;
        print "seen $program $name\n";
    }
    $looks++;
    select undef, undef, undef, 0.2;
}
print "looks $looks\n";
