# The objects that the API returns. Each field has a type, which a description may follow.
#
# After a type, `[]` means a list, `{}` an object with arbitrary keys, and `?` that the value may be null. `a|b` is one
# of these words. A `?` after a field's name means that the field may be missing.

Vm: &vm
  name: string
  state: string Such as runs, off, stopped (although it should run), frozen or unknown
  node: string? The node on which the VM runs
  migration_obstacle: string? Why the VM can't be live-migrated now
  mirror_healthy: boolean
  prefer: string? The preferred node
  pending: string[] The changes that wait for a restart
  hardware: Hardware? Null for a VM with a configuration of your own
VmWithAddresses:
  <<: *vm
  addresses: string[] The IP addresses that the guest agent reports
Hardware:
  memory_mib: integer
  vcpus: integer
  firmware: bios|uefi
  os: linux|windows?
  tpm: boolean
  disks: Disk[]
  interfaces: Interface[]
  cds: string[]
Disk:
  number: integer
  bytes: integer
  pool: string
  backup: boolean Whether backups include the disk
Interface:
  number: integer
  bridge: string
  mac: string
Snapshot:
  name: string
  node: string The node that stores the snapshot
  taken: time?
Node:
  name: string
  reachable: boolean
  state: string Such as online, standby or can't be reached
  standby: boolean
  memory: Memory?
  vms: string[]
Memory:
  total_mib: integer
  free_mib: integer
Pool:
  name: string
  vms: string[] The VMs that have a disk in the pool
  nodes: PoolOnNode[]
PoolOnNode:
  node: string
  device: string
  size_bytes: integer? Null if the node does not find the pool
  used_percent: integer?
  available_bytes: integer? The size of the largest disk that could be added
Backup:
  id: string
  vm: string
  cluster: string The pair that made the backup
  time: time
  bytes: integer
  consistency: string The state of the guest when its disks were captured
  vm_exists: boolean False for a backup of a removed VM, or of another pair's VM
Event:
  time: time
  kind: string Such as vm-started
  node: string?
  vm: string?
  text: string
  outage: Downtime? For the start of a VM, the time for which the VM was off
  exit_code: integer? For a run of hapair
Downtime:
  cause: stopped|crashed|hung|failure|node-lost|node-down
  seconds: integer
User:
  name: string
  role: viewer|operator|administrator
  vms: string[] The VMs of an operator
  locked: boolean
  conflict: boolean Locked because both nodes have changed the user independently
  password: boolean Whether the user has a password
  totp: boolean Whether the user has an authenticator
  tokens: Token[]
Token:
  label: string
  expires: time
Upload:
  name: string
  node: string
  bytes: integer
  path: string The value for an operation that takes a file
Preview:
  command: string
  possible: boolean
  summary: Summary
  messages: string
  plan: string?
  updates: string? The answers file that would be updated
  question: string? If there is a question, the run needs its answer as `confirm`
Summary:
  happens: string
  pauses: string
  lost: string
Job:
  id: integer
  user: string
  title: string
  command: string
  process: integer The process id on the node
  activity: string What the job is doing
  percent: number?
  output: string[]
  cancelled: boolean
  exit_code: integer? Null until the job has ended
  next_page: string? The page that shows the result

# The status. A field is null if the node or the cluster that knows it does not answer.
Status:
  cluster: string
  healthy: boolean
  outage: Outage?
  nodes: NodeStatus[]
  pacemaker: Pacemaker?
  vms: VmStatus[]
  mirrors: Mirror[]
  fencing: Fencing
  move_proof: MigrationTest?
  losses: Loss[] What the loss of each node would mean
  drift: Drift
  under_way: Activity[]
  troubles: Problem[]
  notices: Notice[]
  checkpoints: Checkpoint[]
  backups: BackupStatus[]
  backup_copy: BackupCopyStatus?
  witness: Witness?
Outage:
  "off": string[]
  frozen: string[]
  failover_in_progress: boolean
  command: string? The command that ends the outage
  if_off: string? The node that must be off before the command is run
NodeStatus:
  name: string
  reachable: boolean
  why?: string Only if the node can't be reached; the other fields are then missing
  hypervisor?: string
  memory?: Memory?
  pool?: PoolUsage?
  pools?: PoolUsage{}
  link_encryption?: string?
  load?: string
  mount?: Mount?
  links?: Link[]
  cluster?: string
  drbd?: DrbdDevice?
  ups?: Ups?
  encryption?: Encryption?
PoolUsage:
  data: integer In percent
  metadata: integer In percent
  read_only: boolean
  used_bytes: integer
  size_bytes: integer
Mount:
  device: string
  kind: string
  read_only: boolean
Link:
  number: string
  address: string
  state: string
DrbdDevice: &device
  connection?: string
  role?: string
  peer-role?: string
  disk?: string
  peer-disk?: string
  out-of-sync-kib?: integer?
  resync?: Resync?
Resync:
  percent: number
  left-kib: integer?
  eta-seconds: integer?
  kib-per-second: integer?
Ups:
  on-battery: boolean
  low-battery: boolean
  worn: boolean
  charge: integer?
  runtime: integer?
Encryption:
  locked: string?
  would_not_unlock: string?
  plain: string[]
  converting: string[]
Pacemaker:
  dc: string?
  quorum: boolean
  maintenance: boolean
  nodes: ClusterNode[]
  resources: ClusterResource[]
  bans: Ban[]
ClusterNode:
  name: string
  state: string
ClusterResource:
  id: string
  role: string
  nodes: string[]
Ban:
  id: string
  resource: string
  node: string
VmStatus:
  name: string
  role: string
  node: string?
  since: string?
  memory_mib: integer?
  bound: string? Why the VM can't be live-migrated now
  to_stop: boolean
  downtime: off|frozen?
  guest: Guest?
  pending: string[]
Guest:
  state: running|paused|suspended|crashed
  reason?: string
Mirror:
  resource: string
  vms: string[]
  healthy: boolean
  split-brain: boolean
  compared?: time?
  nodes: Replica[]
Replica:
  <<: *device
  name: string
  reachable: boolean
  up?: boolean
  volumes?: DrbdVolume[]
DrbdVolume:
  <<: *device
  volume: integer
Fencing:
  method: string
  enabled: boolean?
  devices: FenceDevice[]
  history: string[]
  proved: FencingTest[]
  last_level: string?
  warning: string?
FenceDevice:
  id: string
  agent: string
  nodes: string[]
  monitor: string?
FencingTest:
  node: string
  state: proved|void|untold|skipped|never
  last: FencingProof?
  skipped: string?
  why: string?
FencingProof:
  victim: string
  by: string
  method: string
  cut: boolean
  date: string
  seconds: integer?
  device-seconds: integer?
  whole-after: integer?
  old-boot: string
  new-boot: string
  configuration: string
MigrationTest:
  state: proved|never|void|failed
  date?: string
  seconds?: integer
  why?: string
Loss:
  node: string
  taken_over: string[]
  would_start: string[]
  obstacles: string[]
  without_power: string?
  lost_already: boolean
Drift:
  found?: string[]
  not-looked?: string
Activity:
  command: string
  by: string
  since: time
  process: integer
  headline: string
  doing: string
  percent: number?
  passing: Problem[]
Cause: &cause
  name: string
  node: string?
  resource?: string
Problem:
  <<: *cause
  what: string
  mend: Remedy[]
  because?: Cause
Remedy:
  "on": string
  command: string
  risk: string
Notice:
  name: string
  node: string?
  what: string
  next: string
Checkpoint:
  step: string
  state: string
  open: boolean
BackupStatus:
  vm: string
  last: time?
  failed: string?
  overdue: boolean
  possible: boolean
  excluded: boolean
  count: integer?
  oldest: time?
  booted: time?
  boot_unconfirmed: time?
  boot_failed: string?
BackupCopyStatus:
  complete: time?
  failed: string?
  overdue: boolean
Witness:
  address: string
  nodes: connected|disconnected|stopped?[]
  loss: string
