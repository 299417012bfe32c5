using System.CommandLine;
using CasPaxos.Orleans.Transactions;

if (args is [SiloHost.Verb, ..])
{
    await SiloHost.RunAsync(args);
    return 0;
}

var recoveries = new Option<int>("--recoveries")
{
    Description = "The number of silos to kill, one after the other.",
    DefaultValueFactory = _ => 200,
};
var seed = new Option<int>("--seed")
{
    Description = "The seed of the random numbers that choose the silos and the times.",
    DefaultValueFactory = _ => 1,
};
var store = new Option<CampaignStore>("--store")
{
    Description = "Where the registers are: postgres, in three servers, or embedded, in files of the silos.",
    HelpName = "postgres|embedded",
    DefaultValueFactory = _ => CampaignStore.Postgres,
};
var root = new RootCommand(
    "Runs Orleans transactions on three silos. Kills silos during transactions, after their last writes have reached " +
    "only one of the three stores; with embedded stores, only root can cut them off like this. The exit status is 1 " +
    "if a transaction changed only one of its two grains, or if its effect differs from the result that its caller " +
    "got.")
{
    recoveries,
    seed,
    store,
    BackupCampaign.CreateCommand(seed, store),
    MomentCampaign.CreateCommand(seed),
    TransferCommand.Create(seed),
};
root.SetAction(async parsed =>
{
    var result = await RecoveryCampaign.RunAsync(
        Math.Max(1, parsed.GetValue(recoveries)), parsed.GetValue(seed), Console.WriteLine, parsed.GetValue(store));
    foreach (var problem in result.Problems)
    {
        Console.WriteLine(problem);
    }

    Console.WriteLine(
        $"{result.Recoveries} recoveries, {result.Committed} transactions committed, {result.Aborted} aborted, "
        + $"{result.InDoubt} in doubt, {result.Problems.Count} problems, {result.Stalls} stalls");
    return result is { Problems: [], Stalls: 0 } ? 0 : 1;
});
return await root.Parse(args).InvokeAsync();
