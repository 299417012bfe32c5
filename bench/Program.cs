using System.CommandLine;
using CasPaxos.Bench;

var seconds = new Option<double>("--seconds")
{
    Description = "Measured time of each run. A fifth of this time is added before it to warm up.",
    DefaultValueFactory = _ => 5,
};
var json = new Option<FileInfo?>("--json")
{
    Description = "Also add the results to this file, as JSON objects, one on each line.",
};
var costs = new Command(
    "costs", "Counts the requests, statements and commits of an operation, on three PostgreSQL servers. Starts them.")
{
    json,
};
costs.SetAction(parsed => CostBench.RunAsync(Json(parsed)));

var folder = new Option<string>("--folder")
{
    Description = "The folder for the store. It must be on the disk that you want to measure.",
    DefaultValueFactory = _ => Path.GetTempPath(),
};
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
    costs,
    size,
    UpkeepBench.CreateCommand(),
    FlushBench.CreateCommand(),
}.Parse(args).InvokeAsync();
