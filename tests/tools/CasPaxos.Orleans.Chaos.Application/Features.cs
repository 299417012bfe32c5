using System.Globalization;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>The part of a workload that runs in the silos.</summary>
internal interface IFeature
{
    /// <summary>Adds the providers that <c>UseCasPaxosCluster</c> lacks.</summary>
    void Configure(ISiloBuilder silo);

    /// <summary>Answers a request of the campaign. An answer is an acknowledgement, and an exception is none.</summary>
    Task<string> AnswerAsync(IServiceProvider services, string[] words);
}

/// <summary>The names of the workloads.</summary>
public static class Features
{
    public const string States = "states";
    public const string Transactions = "transactions";
    public const string Reminders = "reminders";
    public const string Streams = "streams";
    public const string Journals = "journals";
    public const string Collections = "collections";
    public const string Jobs = "jobs";
    public const string Baskets = "baskets";
    public const string Visits = "visits";
    public const string Gauges = "gauges";
    public const string Archive = "archive";
    public const string Receipts = "receipts";

    public static long Parse(string number) => long.Parse(number, CultureInfo.InvariantCulture);

    internal static IFeature Create(string name) => name switch
    {
        States => new Numbers<IStateNumbersGrain>(static _ => { }),
        Journals => new Numbers<IJournaledNumbersGrain>(static silo => silo.AddCasPaxosLogConsistencyProviderAsDefault(
            Defaults.Or<CasPaxosLogConsistencyOptions>(static logs => logs.SnapshotEvents = 20))),
        Collections => new Numbers<IDurableNumbersGrain>(static silo => silo.AddCasPaxosJournalStorage(
            Defaults.Or<CasPaxosJournalOptions>(static journals => journals.CompactionBytes = 2048))),
        Transactions => new Transfers(),
        Reminders => new Reminding(),
        Streams => new Streaming(),
        Jobs => new Scheduling(),
        Baskets => new Baskets(),
        Archive => new Archive(),
        Receipts => new Receipts(),
#if SOAK
        Visits => new Visits(),
        Gauges => new Gauges(),
#endif
        _ => throw new ArgumentException($"There is no workload '{name}'.", nameof(name)),
    };
}
