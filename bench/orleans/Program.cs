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

root.Add(JournalsBench.Create(json));
root.Add(GrainsCommand.Create(json));
root.Add(QuietBench.CreateCommand(json));
root.Add(CloudDiskBench.CreateCommand());

var dimension = new Argument<Dimension>("dimension") { Description = "What grows." };
var scale = new Command("scale", "Measures how the cost of a write grows with slots, values, registers or silos.")
{
    dimension,
    seconds,
    json,
};
scale.SetAction(async parsed =>
{
    var report = new Report(scale.Name, Json(parsed));
    await ScaleBench.RunAsync(parsed.GetValue(dimension), Duration(parsed), report);
    report.Print();
});
root.Add(scale);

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
root.Add(StreamBytesBench.Create(json));
root.Add(ReplacementBench.CreateCommand());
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

bool IsInPostgres(ParseResult parsed) => parsed.GetValue(store) == Postgres;

TimeSpan Duration(ParseResult parsed) => TimeSpan.FromSeconds(parsed.GetValue(seconds));

JsonLines Json(ParseResult parsed) => new(parsed.GetValue(json));

return await root.Parse(args).InvokeAsync();
