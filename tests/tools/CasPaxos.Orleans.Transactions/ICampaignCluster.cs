namespace CasPaxos.Orleans.Transactions;

/// <summary>Where the registers of a campaign are.</summary>
public enum CampaignStore
{
    /// <summary>In three PostgreSQL servers.</summary>
    Postgres,

    /// <summary>In the files of the three silos.</summary>
    Embedded,
}

/// <summary>Three silos with their stores.</summary>
internal interface ICampaignCluster : IAsyncDisposable
{
    IReadOnlyList<SiloUnderTest> Silos { get; }

    /// <summary>The addresses or connection strings of the stores, for <c>--direct</c>.</summary>
    IReadOnlyList<string> Slots { get; }

    /// <summary>Creates and initialises the stores, and starts the silos. They may not serve yet.</summary>
    Task StartAsync();

    /// <summary>Cuts a silo off from all stores except one, so that its writes reach only a minority.</summary>
    Task CutAsync(int silo, Random random);

    /// <summary>Undoes <see cref="CutAsync"/>.</summary>
    Task JoinAsync(int silo);

    /// <summary>Waits until a further silo may be killed without the loss of the quorum.</summary>
    Task RecoverAsync() => Task.CompletedTask;
}
