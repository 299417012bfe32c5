using System.Globalization;
using Bank;
using Bank.Check;
using CasPaxos.Testing;

// Runs three processes of the bank and 12 customers. It kills two parts of the cluster with kill -9.
var (inPostgres, isImpatient) = (args.Contains("postgres"), args.Contains("impatient"));
if (inPostgres && PostgresBinaries.SkipReason is { } missing)
{
    Console.WriteLine(missing);
    return 1;
}

var seconds = args.Except(["postgres", "impatient"]).Select(text => int.Parse(text, CultureInfo.InvariantCulture))
    .DefaultIfEmpty(20).First();
var folder = Directory.CreateTempSubdirectory("caspaxos-bank-");
try
{
    Console.WriteLine(inPostgres
        ? "Starting three PostgreSQL servers and three silos of the bank."
        : "Starting three silos of the bank, each with its own file.");
    using var handler = new SocketsHttpHandler { UseProxy = false };
    using var http = new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(10) };
    await using IBankCluster cluster = inPostgres
        ? await DatabaseCluster.StartAsync(folder)
        : await NodeCluster.StartAsync(folder);
    await Task.WhenAll(cluster.Banks.Select(bank => bank.WaitAsync(http)));
    return await RunAsync(cluster, http);
}
finally
{
    folder.Delete(recursive: true);
}

async Task<int> RunAsync(IBankCluster cluster, HttpClient http)
{
    var ledger = new Ledger(http, cluster.Banks, accounts: 100, isImpatient);
    using var stop = new CancellationTokenSource();
    var customers = Task.WhenAll(Enumerable.Range(0, 12).Select(
        customer => Task.Run(() => ledger.TradeAsync(customer, stop.Token))));

    await Task.Delay(TimeSpan.FromSeconds(seconds * 0.25));
    Report("no failure yet");
    var first = await cluster.BreakAsync(http);
    await Task.Delay(TimeSpan.FromSeconds(seconds * 0.35));
    Report(first);
    var second = await cluster.BreakAgainAsync();
    await Task.Delay(TimeSpan.FromSeconds(seconds * 0.4));
    Report(second);
    await stop.CancelAsync();
    await customers;

    if (isImpatient && !await HasFinishedByItselfAsync(ledger))
    {
        Console.WriteLine("WRONG: transfers have not finished without their customers.");
        return 1;
    }

    var wrong = await ledger.AuditAsync();
    Console.WriteLine(wrong.Count == 0
        ? $"All balances are correct. {ledger.Acknowledged:N0} requests were acknowledged, and {ledger.Repeated:N0} " +
            "were repeated."
        : $"WRONG BALANCES: {string.Join("; ", wrong)}");
    return wrong.Count == 0 ? 0 : 1;

    void Report(string what) => Console.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"{what,-40} {ledger.Acknowledged,8:N0} acknowledged, {ledger.Repeated,6:N0} repeated, " +
        $"longest pause {ledger.TakeLongestPause().TotalMilliseconds:N0} ms"));
}

static async Task<bool> HasFinishedByItselfAsync(Ledger ledger)
{
    // The reminders have a period of one minute, and those of a dead silo must first move.
    Console.WriteLine("Waiting 90 s for the reminders of the abandoned transfers.");
    await Task.Delay(TimeSpan.FromSeconds(90));
    var stages = await ledger.SettleAbandonedAsync();
    Console.WriteLine($"Abandoned requests: {string.Join(", ", stages.Select(one => $"{one.Value} {one.Key}"))}");
    return !stages.ContainsKey(nameof(TransferStage.Running)) && !stages.ContainsKey(nameof(TransferStage.Unclear));
}
