using System.CommandLine;
using CasPaxos.Bench;

var states = new Option<int>("--states") { Description = "Orders of 1 KiB.", DefaultValueFactory = _ => 100_000 };
var seconds = new Option<int>("--seconds") { Description = "The time of each figure.", DefaultValueFactory = _ => 20 };
var rate = new Option<int>("--rate")
{
    Description = "Writes a second while the lag is measured.",
    DefaultValueFactory = _ => 1000,
};
var parts = new Option<Part[]>("--parts")
{
    Description = "What is measured. Marten runs with the projection.",
    DefaultValueFactory = _ => Enum.GetValues<Part>(),
    AllowMultipleArgumentsPerToken = true,
};
var root = new RootCommand("Measures views and projections on three nodes in this process, and Marten on PostgreSQL.")
{
    states, seconds, rate, parts, ChangeLogBench.CreateCommand(seconds, rate),
};
root.SetAction(async parsed =>
{
    var load = new Load(
        TimeSpan.FromSeconds(Math.Max(1, parsed.GetValue(seconds))), Math.Max(1, parsed.GetValue(rate)));
    await using var bench = new QueriesBench(Math.Max(Load.Writers, parsed.GetValue(states)), load);
    await bench.RunAsync([.. parsed.GetValue(parts)!.Distinct()]);
});
return await root.Parse(args).InvokeAsync();
