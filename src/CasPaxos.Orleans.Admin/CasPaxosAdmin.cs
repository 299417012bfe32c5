using CasPaxos.Changes;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Administers a cluster while it is in use, as the command line does. Every silo with the register service has one
/// among its services. It is thread-safe, and checks no access rules.
/// </summary>
/// <remarks>
/// A refusal is an <see cref="AdminException"/>. After any other failure or a cancellation, a part of the work may be
/// done. Call the method again to finish it.
/// </remarks>
public sealed class CasPaxosAdmin
{
    private readonly AdminHost _host;
    private readonly GrainAdmin _grains;

    /// <summary>Administers a cluster from a program that is no silo.</summary>
    /// <param name="cluster">A <c>GrpcCluster</c> or a <c>PostgresCluster</c>. The caller disposes it.</param>
    /// <param name="serviceId">The <c>ServiceId</c> of the silos.</param>
    /// <param name="options">The timeout and the limits of operations on registers; null for the defaults.</param>
    public CasPaxosAdmin(IOpenedCluster cluster, string serviceId, RegisterClientOptions? options = null)
        : this(Connect(cluster, serviceId, options))
    {
    }

    internal CasPaxosAdmin(AdminHost host) => (_host, _grains) = (host, new(host));

    /// <summary>
    /// Writes all registers into a new file. It is compressed if its name ends with <c>.gz</c>, and encrypted if there
    /// is a <see cref="BackupRequest.KeyFile"/>.
    /// </summary>
    public Task<BackupResult> BackupAsync(
        string path, BackupRequest? request = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        return RunAsync(
            (cluster, stop) => new BackupAdmin(cluster.Client, _host.BackupKeyFile)
                .BackupAsync(PathText.Read(path), request ?? new(), stop),
            cancellationToken);
    }

    /// <summary>Fills a new, empty cluster from a backup, and refuses any other cluster.</summary>
    public Task<RestoreResult> RestoreAsync(
        BackupSource source, RestoreRequest? request = null, CancellationToken cancellationToken = default) => RunAsync(
        (cluster, stop) =>
            new BackupAdmin(cluster.Client).ImportAsync(WithKeys(source), request ?? new(), isRestore: true, stop),
        cancellationToken);

    /// <summary>Creates the registers of a backup. It deletes nothing, and deactivates no grain.</summary>
    public Task<RestoreResult> ImportAsync(
        BackupSource source, ImportRequest? request = null, CancellationToken cancellationToken = default) => RunAsync(
        (cluster, stop) =>
            new BackupAdmin(cluster.Client).ImportAsync(WithKeys(source), request ?? new(), isRestore: false, stop),
        cancellationToken);

    /// <summary>
    /// Brings a grain, a grain type or a key back to the time of a backup, and deactivates the grains. It first saves
    /// their present values in a file.
    /// </summary>
    public Task<UndoResult> UndoAsync(
        BackupSource source, UndoRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        return _grains.UndoAsync(WithKeys(source), request, cancellationToken);
    }

    /// <summary>Lists what <see cref="ForgetAsync"/> would delete. It changes nothing, and disturbs no grain.</summary>
    public Task<ForgottenGrain> PreviewForgetAsync(GrainId grain, CancellationToken cancellationToken = default) =>
        _grains.ForgetAsync(grain, applies: false, cancellationToken);

    /// <summary>Deactivates a grain, and deletes its states, events, durable collections and reminders.</summary>
    public Task<ForgottenGrain> ForgetAsync(GrainId grain, CancellationToken cancellationToken = default) =>
        _grains.ForgetAsync(grain, applies: true, cancellationToken);

    /// <summary>
    /// Makes every node overwrite what its files keep of deleted and replaced data. It reads all of each node's files,
    /// so call it once after many deletions. It waits for nodes that are down.
    /// </summary>
    /// <returns>A sentence for each store that may still have such data; none if the purge is complete.</returns>
    public async Task<IReadOnlyList<string>> PurgeAsync(
        IProgress<string>? progress = null, CancellationToken cancellationToken = default)
    {
        var remains = new List<string>();
        foreach (var cluster in await _host.OpenAllAsync(cancellationToken))
        {
            var purge = new ClusterPurge(cluster.Client, new Pace(cluster.Client.Time), text => progress?.Report(text))
            {
                FindStore = cluster.FindStore,
            };
            remains.AddRange(await Task.Run(() => purge.RunAsync(cancellationToken), cancellationToken));
        }

        return remains;
    }

    /// <summary>Returns the grain storages of the service that have had a setting of expiry.</summary>
    public async Task<IReadOnlyList<ExpiryStatus>> GetExpiryAsync(CancellationToken cancellationToken = default)
    {
        var registers = (await _host.OpenAsync(cancellationToken)).Client;
        var records = await new ExpiryControl(registers, _host.ServiceId, storage: null).ReadAsync(cancellationToken);
        return records.ConvertAll(record => new ExpiryStatus
        {
            Storage = record.Settings.Storage,
            PausedBecause = record.FindRest(registers.Time.GetUtcNow()),
            LastSweep = record.LastSweep?.At,
        });
    }

    /// <summary>
    /// Counts the states that a setting of expiry would delete, for each storage by its name. It reads all of them, and
    /// changes nothing. A state that cannot be read never expires, and is not counted.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, IReadOnlyList<ExpiryCount>>> PreviewExpiryAsync(
        ExpiryPreviewRequest? request = null, CancellationToken cancellationToken = default)
    {
        request?.Validate();
        var storages = await RunAsync(
            (cluster, stop) =>
                new ExpiryForecast(cluster.Client, request ?? new(), static _ => { }).RunAsync(_host.ServiceId, stop),
            cancellationToken);
        return storages.ToDictionary(static one => one.Tried.Storage, IReadOnlyList<ExpiryCount> (one) => one.Counts);
    }

    /// <summary>Stops the deletions and the ages of the states in one grain storage, or in all for null.</summary>
    public Task PauseExpiryAsync(string? storage = null, CancellationToken cancellationToken = default) =>
        SetPauseAsync(storage, ExpiryPause.Operator, cancellationToken);

    /// <summary>Lets states expire again, after a pause or a jump of all clocks.</summary>
    public Task ResumeExpiryAsync(string? storage = null, CancellationToken cancellationToken = default) =>
        SetPauseAsync(storage, ExpiryPause.None, cancellationToken);

    /// <summary>Forms teams of spares, and returns when each team has an equal share of the registers.</summary>
    /// <param name="members">How many members the cluster shall have; null to use the spares that are ready.</param>
    /// <param name="request">Null for the defaults.</param>
    /// <param name="cancellationToken">Stops waiting. With self-healing on, the silos fill the formed teams.</param>
    public Task<GrowthResult> GrowAsync(
        int? members = null, GrowthRequest? request = null, CancellationToken cancellationToken = default) => RunAsync(
        (cluster, stop) => new GrowthAdmin(cluster, request ?? new(), stop).GrowAsync(members), cancellationToken);

    /// <summary>Moves all registers off some nodes, which may then be removed.</summary>
    /// <param name="nodes">One or more addresses, such as <c>http://node3:7070</c>.</param>
    /// <param name="request">Null for the defaults.</param>
    /// <param name="cancellationToken">Stops waiting. With self-healing on, the silos finish the drain.</param>
    public Task<GrowthResult> DrainAsync(
        IEnumerable<Uri> nodes, GrowthRequest? request = null, CancellationToken cancellationToken = default)
    {
        var addresses = nodes.Select(static node => node.GetLeftPart(UriPartial.Authority)).ToList();
        if (addresses.Count == 0)
        {
            throw new ArgumentException("Name at least one node.", nameof(nodes));
        }

        return RunAsync(
            (cluster, stop) => new GrowthAdmin(cluster, request ?? new(), stop).DrainAsync(addresses),
            cancellationToken);
    }

    /// <summary>Ends all draining. Teams that still exist get their share again.</summary>
    public Task<GrowthResult> CancelDrainAsync(
        GrowthRequest? request = null, CancellationToken cancellationToken = default) => RunAsync(
        (cluster, stop) => new GrowthAdmin(cluster, request ?? new(), stop).DrainAsync([]), cancellationToken);

    /// <summary>
    /// Declares a silo of the service dead, so that its grains move to the others and its process ends. It refuses if a
    /// quorum needs the silo's node, if it is the last silo, or if many were just evicted.
    /// </summary>
    /// <param name="silo">Its name, or its address, such as <c>10.0.0.5:11111</c>, with or without generation.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The whole address of the silo, also if it was dead already.</returns>
    public Task<SiloAddress> EvictSiloAsync(string silo, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(silo);
        return Detached.WithoutTransaction(() => Task.Run(
            async () =>
            {
                var nodes = await _host.OpenAsync(cancellationToken);
                var membership = await (_host.OpenMembershipAsync ?? _host.OpenAsync)(cancellationToken);
                var eviction = new SiloEviction(membership, _host.ServiceId) { Nodes = nodes };
                return (await eviction.RunAsync(silo, cancellationToken)).Address;
            },
            cancellationToken));
    }

    private static AdminHost Connect(IOpenedCluster cluster, string serviceId, RegisterClientOptions? options)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrEmpty(serviceId);
        var direct = AdminCluster.Of(cluster.Opened, new ChangeCatalog(AdminCluster.ValueBytesMost), options);
        return new(serviceId, _ => Task.FromResult(direct), _ => Task.FromResult<List<AdminCluster>>([direct]))
        {
            BackupKeyFile = PathText.Read(Environment.GetEnvironmentVariable(BackupInput.KeyVariable)),
        };
    }

    /// <summary>So a program reads what it has written, without naming the key file.</summary>
    private BackupSource WithKeys(BackupSource source)
    {
        ArgumentNullException.ThrowIfNull(source);
        return new(source.Location) { At = source.At, KeyFile = source.KeyFile ?? _host.BackupKeyFile };
    }

    private async Task SetPauseAsync(string? storage, ExpiryPause pause, CancellationToken stop)
    {
        var control = new ExpiryControl((await _host.OpenAsync(stop)).Client, _host.ServiceId, storage);
        if (await control.SetPauseAsync(pause, stop) is [])
        {
            throw new AdminException(AdminFailure.NotFound, ExpiryControl.None);
        }
    }

    /// <summary>Leaves the scheduler of a calling grain, which would run every step of every page.</summary>
    private Task<T> RunAsync<T>(Func<AdminCluster, CancellationToken, Task<T>> work, CancellationToken stop) =>
        Detached.WithoutTransaction(() => Task.Run(async () => await work(await _host.OpenAsync(stop), stop), stop));
}
