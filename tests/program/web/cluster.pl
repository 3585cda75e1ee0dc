#!/usr/bin/perl
# Stands in for the programs of a node, by the name that it is called by. /srv/cluster is one file for both nodes:
#
#     vm NAME NODE     runs there; "-" for off
#     lost NODE        the cluster has lost it, and has not fenced it yet
#     failure TEXT     the reason of a failed action, escaped for XML
#     hold             a move does not finish while this line is there
use strict;

my ($program) = $0 =~ m{([^/]+)$};
my $words = "@ARGV";
sub slurp { open my $file, '<', shift or die $!; local $/; <$file> }
my ($me) = slurp('/etc/hostname') =~ /(\S+)/;
my $state = slurp('/srv/cluster');
my %host = $state =~ /^vm (\S+) (\S+)$/mg;
my ($lost) = $state =~ /^lost (\S+)$/m;
my ($vm) = $words =~ /--(?:resource|domain) (\S+)/;
open my $calls, '>>', '/srv/calls' or die $!;
syswrite $calls, "$program $words\n";

sub place {
    (my $new = slurp('/srv/cluster')) =~ s/^vm $vm .*/vm $vm $_[0]/m;
    open my $file, '+<', '/srv/cluster' or die $!;
    syswrite $file, $new . "\n" x 8;
}

sub resource {
    my ($id, $agent, $node) = @_;
    my $role = $node eq '-' ? 'role="Stopped" target_role="Stopped">' : qq(role="Started"><node name="$node"/>);
    qq(<resource id="$id" resource_agent="$agent" managed="true" $role</resource>);
}

if ($program eq 'crm_mon') {
    print qq(<pacemaker-result><summary><current_dc present="true" name="$me" with_quorum="true"/><cluster_options stonith-enabled="true"/></summary><nodes>);
    print qq(<node name="$_" ), ($_ eq $lost ? 'unclean' : 'online'), '="true"/>' for qw(node1 node2);
    print '</nodes><resources>', map { resource($_, 'ocf:hapair:vm', $host{$_}) } sort keys %host;
    print resource("fence-node$_", 'stonith:fence_ipmilan', 'node' . (3 - $_)) for 1, 2;
    print '</resources><failures>';
    print qq(<failure op_key="web_start_0" node="node2" exitstatus="error" task="start" exitreason="$_"/>) for $state =~ /^failure (.*)$/mg;
    print "</failures></pacemaker-result>\n";
} elsif ($program eq 'cibadmin') {
    print slurp('/srv/cib') unless $words =~ /-A/;
} elsif ($program eq 'crm_simulate') {
    print "Revised Cluster Status:\n", map { "  * $_ (ocf:hapair:vm): Started $me\n" } keys %host;
} elsif ($program eq 'corosync-cfgtool') {
    print "LINK ID $_ udp\n\taddr\t= 10.7$_.0.1\n\t\tnodeid: 2:\t", ($lost ? 'disconnected' : 'connected'), "\n" for 0, 1;
} elsif ($program eq 'dmsetup') {
    print '0 3072000 thin-pool 1 100/4096 ', ($me eq 'node1' ? 410 : 370), "/1000 - rw\n";
} elsif ($program eq 'pvs') {
    print "  /dev/sda3|hapair|hapair:office\n";
} elsif ($program eq 'lvs') {
    my @volumes = (map({ "vm-$_" } keys %host), $me eq 'node1' ? 'archive+before-upgrade' : ());
    print map { $words =~ /lv_size/ ? "$_|21474836480|Vwi-aotz--||10|\n" : "$_\n" } @volumes;
    print "pool|2147483648000|twi-aotz--||41|3\n" if $words =~ /lv_size/;
} elsif ($program eq 'virsh') {
    print map { "Domain: '$_'\n  state.state=1\n  state.reason=1\n\n" } grep { $host{$_} eq $me } keys %host if $words =~ /domstats/;
    if ($words =~ /domid/) { $host{$vm} eq $me or exit 1; print "1\n" }
    if ($words =~ / console /) {
        $| = 1;
        print "$vm on $me login: ";
        while (slurp('/srv/cluster') =~ /^vm $vm $me$/m) {
            vec(my $input, 0, 1) = 1;
            next unless select $input, undef, undef, 0.2;
            sysread STDIN, my $line, 1000 or exit;
            print "the guest got $line";
        }
    }
} elsif ($program eq 'crm_resource') {
    if ($words =~ /--locate/) { print "resource $vm is ", ($host{$vm} eq '-' ? 'NOT running' : "running on: $host{$vm}"), "\n" }
    elsif ($words =~ /--get-parameter/) { print $host{$vm} eq '-' ? "Stopped\n" : "Started\n" }
    elsif ($words =~ /--parameter-value (\S+)/) { place($1 eq 'Stopped' ? '-' : 'node1') }
    elsif ($words =~ /--ban --node node(\d) --lifetime/) {
        my $target = 'node' . (3 - $1);
        select undef, undef, undef, 0.2 while slurp('/srv/cluster') =~ /^hold$/m;
        place($target);
    }
}
