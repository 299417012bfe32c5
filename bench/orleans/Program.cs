using System.CommandLine;
using System.Globalization;
using CasPaxos.Bench;

if (args is [GrainSilo.Command, var kind, var siloPort, var gatewayPort, var primaryPort, .. var databases])
{
    await GrainSilo.RunAsync(
        Enum.Parse<StorageKind>(kind),
        int.Parse(siloPort, CultureInfo.InvariantCulture),
        int.Parse(gatewayPort, CultureInfo.InvariantCulture),
        int.Parse(primaryPort, CultureInfo.InvariantCulture),
        databases);
    return 0;
}

if (args is [ApplicationSilo.Command, .. var arguments])
{
    await ApplicationSilo.RunAsync(arguments);
    return 0;
}

if (args is [StreamSilo.Command, .. var settings])
{
    await StreamSilo.RunAsync(settings);
    return 0;
}

if (args is [TeamSilo.Command, .. var node])
{
    await TeamSilo.RunAsync(node);
    return 0;
}

if (args is [FailoverSilo.Command, .. var failing])
{
    await FailoverSilo.RunAsync(failing);
    return 0;
}

const string Embedded = "embedded";
const string Postgres = "postgres";
var store = new Option<string>("--store")
{
    Description = $"Where the registers are stored: {Embedded}, in files of the silos; or {Postgres}, on 3 servers.",
    DefaultValueFactory = _ => Embedded,
};
store.AcceptOnlyFromAmong(Embedded, Postgres);
var clients = new Option<string>("--clients")
{
    Description = "Numbers of concurrent operations. Each number gets a run of its own.",
    DefaultValueFactory = _ => "1,64,256",
};
var seconds = new Option<double>("--seconds")
{
    Description = "Measured time of each load on each system. A fifth of this time is added to warm up.",
    DefaultValueFactory = _ => 2,
};
var json = new Option<FileInfo?>("--json")
{
    Description = "Also add the results to this file, as JSON objects, one on each line.",
};
var root = new RootCommand("Benchmarks of the service on Orleans. Each command starts the silos and servers it needs.");

var rates = new Option<string>("--rates")
{
    Description = "Writes a second in an open loop. Each number gets a run of its own.",
    DefaultValueFactory = _ => "1000,4000",
};
var peers = new Command(
    "peers",
    "Compares the register service on three silos with Orleans' own ADO.NET storage on one PostgreSQL server, and " +
    "with three etcd nodes, if etcd is installed.")
{
    store,
    clients,
    rates,
    seconds,
    json,
};
AddReport(peers, (parsed, report) => PeersBench.RunAsync(
    IsInPostgres(parsed), Numbers(parsed, clients), Numbers(parsed, rates), Duration(parsed), report));

root.Add(JournalsBench.Create(json));
root.Add(GrainsCommand.Create(json));
root.Add(CloudDiskBench.CreateCommand());

AddReport(
    new Command("contention", "Measures 256 concurrent increments of one register, on three silos.")
    {
        store,
        seconds,
        json,
    },
    (parsed, report) => ContentionBench.RunAsync(IsInPostgres(parsed), Duration(parsed), report));

var dimension = new Argument<Dimension>("dimension") { Description = "What grows." };
AddReport(
    new Command("scale", "Measures how the cost of a write grows with slots, values, registers or silos.")
    {
        dimension,
        seconds,
        json,
    },
    (parsed, report) => ScaleBench.RunAsync(parsed.GetValue(dimension), Duration(parsed), report));

AddReport(
    new Command("regions", "Compares the latencies of registers and of etcd in three simulated regions.")
    {
        seconds,
        json,
    },
    (parsed, report) => RegionsBench.RunAsync(Duration(parsed), report));

var storage = new Command(
    "storage",
    "Compares storages of grain state: registers on three servers, through the register service and directly, and " +
    "Orleans' own ADO.NET storage on one server, and on a primary with two synchronous standbys. Measures writes and " +
    "reads, and the longest time without a write when a server is killed. Each storage has one silo.")
{
    clients,
    seconds,
    json,
};
storage.SetAction(parsed => StorageBench.RunAsync(Numbers(parsed, clients), Duration(parsed), Json(parsed)));
root.Add(storage);

var registers = new Option<int>("--registers")
{
    Description = "The number of registers.",
    DefaultValueFactory = _ => 100_000,
};
var memory = new Command("memory", "Measures how much memory a silo keeps for each register that it has served.")
{
    registers,
    json,
};
memory.SetAction(parsed => MemoryBench.RunAsync(parsed.GetValue(registers), Json(parsed)));
root.Add(memory);

var distance = new Command(
    "distance",
    "Measures how fast a client that is 15 or 50 ms away can change a register that 64 nearby clients also change. " +
    "For comparison, the client also changes a register that nobody else uses. Three silos, three servers.")
{
    seconds,
    json,
};
AddReport(distance, (parsed, report) => DistanceBench.RunAsync(Duration(parsed), report));

var reminders = new Command(
    "reminders",
    "Measures how long silos take to load their reminders: three silos with 30,000, and one with 100,000. The " +
    "reminders are in registers on three servers, and in Orleans' own ADO.NET table on one of them.")
{
    json,
};
reminders.SetAction(parsed => ReminderBench.RunAsync(Json(parsed)));
root.Add(reminders);

var overload = new Command(
    "overload",
    "Sends more load than the service can handle: three times its rate for a minute, and 50,000 concurrent puts, " +
    "reads and grain writes, with a timeout of one minute and of 5 s. Three silos, three servers. Takes 6 minutes.")
{
    seconds,
    json,
};
overload.SetAction(async parsed => await OverloadBench.RunAsync(Duration(parsed), Json(parsed)) ? 0 : 1);
root.Add(overload);

var coordination = new Command("coordination", "Compares locks and watches with etcd and DistributedLock.Postgres.")
{
    seconds, json,
};
coordination.SetAction(parsed => CoordinationBench.RunAsync(Duration(parsed), Json(parsed)));
root.Add(coordination);

root.Add(LockWaitersBench.CreateCommand());
root.Add(StreamsBench.CreateComparison(json));
root.Add(StreamsBench.CreateRetention(json));
root.Add(ReplacementBench.CreateCommand());
root.Add(MaintenanceBench.CreateCommand());
root.Add(BackupBench.CreateCommand());
root.Add(ExpiryBench.CreateCommand());
root.Add(ChurnBench.CreateCommand());
root.Add(ContinuousBackupBench.CreateCommand());
root.Add(FailoverBench.CreateCommand(json));
root.Add(TeamsBench.CreateCommand());

var slices = new Command("slices", "Runs one side of the comparison of bench/compare.sh.") { store };
slices.Hidden = true;
slices.SetAction(parsed => SliceBench.RunAsync(IsInPostgres(parsed)));
root.Add(slices);

void AddReport(Command command, Func<ParseResult, Report, Task> run)
{
    command.SetAction(async parsed =>
    {
        var name = command.Options.Contains(store) ? $"{command.Name}-{parsed.GetValue(store)}" : command.Name;
        var report = new Report(name, Json(parsed));
        await run(parsed, report);
        report.Print();
    });
    root.Add(command);
}

bool IsInPostgres(ParseResult parsed) => parsed.GetValue(store) == Postgres;

TimeSpan Duration(ParseResult parsed) => TimeSpan.FromSeconds(parsed.GetValue(seconds));

JsonLines Json(ParseResult parsed) => new(parsed.GetValue(json));

static int[] Numbers(ParseResult parsed, Option<string> option) =>
    [.. parsed.GetValue(option)!.Split(',').Select(number => int.Parse(number, CultureInfo.InvariantCulture))];

return await root.Parse(args).InvokeAsync();
