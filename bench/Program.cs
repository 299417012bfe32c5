using System.CommandLine;
using System.Globalization;
using CasPaxos.Bench;

var clients = new Option<string>("--clients")
{
    Description = "Numbers of concurrent operations. Each number gets a run of its own.",
    DefaultValueFactory = _ => "1,16,64,256",
};
var seconds = new Option<double>("--seconds")
{
    Description = "Measured time of each run. A fifth of this time is added before it to warm up.",
    DefaultValueFactory = _ => 5,
};
var json = new Option<FileInfo?>("--json")
{
    Description = "Also add the results to this file, as JSON objects, one on each line.",
};
var postgres = new Command(
    "postgres", "Compares registers on three PostgreSQL servers with plain statements on one. Starts the servers.")
{
    clients,
    seconds,
    json,
};
postgres.SetAction(async parsed =>
{
    var report = new Report("postgres", Json(parsed));
    var numbers = parsed.GetValue(clients)!.Split(',').Select(n => int.Parse(n, CultureInfo.InvariantCulture));
    await PostgresBench.RunAsync([.. numbers], TimeSpan.FromSeconds(parsed.GetValue(seconds)), report);
    report.Print();
});

var burst = new Command(
    "burst", "Compares 50,000 concurrent operations with batches of 500, on three PostgreSQL servers. Starts them.")
{
    json,
};
burst.SetAction(async parsed =>
{
    var report = new Report("burst", Json(parsed));
    await BurstBench.RunAsync(report);
    report.Print();
});

var costs = new Command(
    "costs", "Counts the requests, statements and commits of an operation, on three PostgreSQL servers. Starts them.")
{
    json,
};
costs.SetAction(parsed => CostBench.RunAsync(Json(parsed)));

var statements = new Command(
    "statements", "Measures the CPU time that a batch of accepts costs a PostgreSQL server. Starts the server.")
{
    seconds,
    json,
};
statements.SetAction(async parsed =>
{
    var report = new Report("statements", Json(parsed));
    await StatementBench.RunAsync(TimeSpan.FromSeconds(parsed.GetValue(seconds)), report);
    report.Print();
});

var folder = new Option<string>("--folder")
{
    Description = "The folder for the store. It must be on the disk that you want to measure.",
    DefaultValueFactory = _ => Path.GetTempPath(),
};
var sqlite = new Command(
    "sqlite", "Measures the CPU time and the memory of one commit of the embedded store, for several numbers of rows.")
{
    folder,
    seconds,
    json,
};
sqlite.SetAction(parsed => SqliteBench.RunAsync(
    parsed.GetValue(folder)!, TimeSpan.FromSeconds(parsed.GetValue(seconds)), Json(parsed)));

var registers = new Option<int>("--registers")
{
    Description = "The number of registers in the largest store.", DefaultValueFactory = _ => 1_000_000,
};
var bytes = new Option<int?>("--bytes") { Description = "Only the cases with values of this size, such as 1000." };
var size = new Command(
    "size", "Measures the files, the start, the rate and the memory of an embedded store as it grows.")
{
    folder,
    registers,
    seconds,
    bytes,
};
size.SetAction(parsed => StoreSizeBench.RunAsync(
    parsed.GetValue(folder)!,
    parsed.GetValue(registers),
    TimeSpan.FromSeconds(parsed.GetValue(seconds)),
    parsed.GetValue(bytes)));

JsonLines Json(ParseResult parsed) => new(parsed.GetValue(json));

return await new RootCommand("Benchmarks of CasPaxos.Orleans. Most compare it with another store in the same run.")
{
    postgres,
    burst,
    costs,
    statements,
    sqlite,
    size,
    UpkeepBench.CreateCommand(),
    FlushBench.CreateCommand(),
}.Parse(args).InvokeAsync();
