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

var peers = new Command(
    "peers",
    "Compares the register service on three silos with Orleans' own ADO.NET storage on one PostgreSQL server, and " +
    "with three etcd nodes, if etcd is installed.")
{
    store,
    clients,
    seconds,
    json,
};
peers.SetAction(async parsed =>
{
    var report = new Report($"peers-{parsed.GetValue(store)}", Json(parsed));
    await PeersBench.RunAsync(IsInPostgres(parsed), Numbers(parsed), Duration(parsed), report);
    report.Print();
});
root.Add(peers);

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
storage.SetAction(parsed => StorageBench.RunAsync(Numbers(parsed), Duration(parsed), Json(parsed)));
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
distance.SetAction(async parsed =>
{
    var report = new Report("distance", Json(parsed));
    await DistanceBench.RunAsync(Duration(parsed), report);
    report.Print();
});
root.Add(distance);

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

root.Add(ReplacementBench.CreateCommand());

var slices = new Command("slices", "Runs one side of the comparison of bench/compare.sh.") { store };
slices.Hidden = true;
slices.SetAction(parsed => SliceBench.RunAsync(IsInPostgres(parsed)));
root.Add(slices);

bool IsInPostgres(ParseResult parsed) => parsed.GetValue(store) == Postgres;

TimeSpan Duration(ParseResult parsed) => TimeSpan.FromSeconds(parsed.GetValue(seconds));

JsonLines Json(ParseResult parsed) => new(parsed.GetValue(json));

int[] Numbers(ParseResult parsed) =>
    [.. parsed.GetValue(clients)!.Split(',').Select(number => int.Parse(number, CultureInfo.InvariantCulture))];

return await root.Parse(args).InvokeAsync();
