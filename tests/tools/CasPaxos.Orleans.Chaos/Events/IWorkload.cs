namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// One use of logs in the campaign <c>events</c>. The campaign finds all classes with this interface. It creates one
/// object in its own process, and one in each silo.
/// </summary>
internal interface IWorkload
{
    /// <summary>One word, for <c>--workloads</c>.</summary>
    string Name { get; }

    /// <summary>In a silo: adds the providers. <c>UseCasPaxosCluster</c> is already called.</summary>
    void Configure(ISiloBuilder silo);

    /// <summary>In a silo: answers a request of <see cref="Silos.AskAsync"/>. It may throw.</summary>
    Task<string> AnswerAsync(IServiceProvider services, string request);

    /// <summary>In the campaign: a silo has called <see cref="Witness.TellAsync"/>. Calls are concurrent.</summary>
    void Observe(string text);

    /// <summary>
    /// In the campaign: causes load until the token is cancelled, and then returns. It runs once before the restore,
    /// and once after it.
    /// </summary>
    Task RunAsync(Silos silos, CancellationToken stop);

    /// <summary>In the campaign: the backup begins. It must contain all that is acknowledged so far.</summary>
    void OnBackup();

    /// <summary>In the campaign: the cluster was replaced by the backup. No silo of the old one runs.</summary>
    void OnRestored();

    /// <summary>
    /// In the campaign, after each run: waits until all acknowledged work is done, and checks it with
    /// <see cref="Expect"/>. Returns a line for the report.
    /// </summary>
    Task<string> CheckAsync(Silos silos);
}
