using CasPaxos.Following;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Following;
using CasPaxos.Registers;
using CasPaxos.Registers.Following;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Queries;

/// <summary>Runs the follower of a view or a projection as a background job of its silo.</summary>
internal abstract partial class QueryJob(QueryDefinition definition, IServiceProvider services)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>Before the first grain, and after the last one.</summary>
    private const int Stage = ServiceLifecycleStage.BecomeActive - 1;
    private const int LoggedPerMinute = 10;

    private readonly ILogger _logger = services.GetRequiredService<ILogger<QueryJob>>();
    private readonly CancellationTokenSource _stopped = new();
    private readonly QueryTelemetry _telemetry = QueryTelemetry.Of(HostEnvironment.Of(services));
    private HostedRegisters _registers = null!;
    private FollowedCluster _cluster = null!;
    private Follower _follower = null!;
    private bool _hasData;
    private bool _hasFailed;
    private volatile bool _isStandby;
    private (long Minute, int Count) _logged;

    public QueryDefinition Definition => definition;

    /// <summary>Null while another silo writes the target.</summary>
    public TimeSpan? Lag => _isStandby ? null : Loop.Lag;

    public long FailedKeys => _isStandby ? 0 : Lease?.Head?.FailedKeys ?? 0;

    protected IServiceProvider Services => services;

    protected ILogger Logger => _logger;

    protected CancellationToken Stopped => _stopped.Token;

    protected FollowerLoop Loop { get; } = new(TimeProvider.System);

    protected MappedTarget Target { get; private set; } = null!;

    protected TargetLease? Lease { get; private set; }

    /// <summary>How long another follower of the target may be silent.</summary>
    protected abstract TimeSpan Patience { get; }

    public void Participate(ISiloLifecycle lifecycle)
    {
        // The loop rests within each run, where a barrier can wake it.
        var job = JobRunner.Of(services).Add(new BackgroundJob(definition.Title, TimeSpan.FromSeconds(1), RunAsync)
        {
            StartsAtOnce = true,
            NextInterval = () => _hasFailed ? TimeSpan.FromMilliseconds(500) : TimeSpan.Zero,
            Place = Patience > TimeSpan.Zero ? new(JobPlace.Lease.Name, () => true) : JobPlace.EverySilo,
            AddFigures = status => status with { Lag = Lag, FailedKeys = FailedKeys },
        });
        lifecycle.Subscribe($"CasPaxos {definition.Title}", Stage, StartAsync, StopAsync);

        Task StartAsync(CancellationToken cancellationToken)
        {
            Prepare();
            _telemetry.Add(this);
            job.Start();
            return Task.CompletedTask;
        }

        async Task StopAsync(CancellationToken cancellationToken)
        {
            await job.StopAsync(cancellationToken);
            if (Lease is not null && !cancellationToken.IsCancellationRequested)
            {
                await Lease.ReleaseAsync();
                Dispose(); // The writer closes last, because only it can fold a view's log into its file.
                await Target.DisposeAsync();
            }

            Dispose();
        }
    }

    /// <summary>Ends the waits of callers. The token source has no timer, and late callers still use it.</summary>
    public virtual void Dispose()
    {
        _telemetry.Remove(this);
        _stopped.Cancel();
    }

    /// <summary>Returns a context for its model alone. It must not need the database, which may be down.</summary>
    protected abstract DbContext CreateModel();

    protected abstract DbContext CreateWriter(TargetDefinition source);

    /// <inheritdoc cref="FollowerLoop.RunOnceAsync"/>
    protected virtual Task<PassResult?> PassAsync(CancellationToken stop) =>
        Loop.RunOnceAsync(_follower, _cluster, stop);

    private void Prepare()
    {
        var finder = new SourceFinder(definition, services);
        var sources = definition.Map.Sources.SelectMany(find => find(finder)).ToList();
        _registers = sources.Select(static source => source.Registers.Find<HostedRegisters>())
            .DistinctBy(static registers => registers?.Client.Configuration.ClusterId).ToList() is [{ } only]
            ? only
            : throw definition.Refuse(
                $"Its grains are not in one cluster of registers. Give each cluster a {definition.Kind}.");
        _cluster = _registers.Follow();
        using var model = CreateModel();
        if ((_cluster.FindObstacle() ?? RowWriter.FindProblem(model, sources.Select(one => one.Row))) is { } problem)
        {
            throw definition.Refuse(problem);
        }

        var shapes = sources.Select(one => $"{one.Shape} into {model.Model.FindEntityType(one.Row)!.GetTableName()}");
        var source = new TargetDefinition(
            _cluster.Configuration.ClusterId,
            sources[0].Service,
            definition.Version,
            string.Join(", ", shapes.Order(StringComparer.Ordinal)));
        Target = new(definition.Name, sources, () => CreateWriter(source)) { OnFailure = Report };
        Lease = new(_cluster, Target, source, Patience);
        _follower = new(_cluster, Target, Lease);
    }

    private async Task RunAsync(CancellationToken stop)
    {
        try
        {
            if (!_hasData && await FollowedStates.FindWaitAsync(_registers.Client, Target.Prefixes, stop) is { } reason)
            {
                throw new InvalidOperationException($"The {definition.Kind} waits for its data. {reason}");
            }

            _hasData = true;
            var result = await PassAsync(stop);
            (_isStandby, _hasFailed) = (result is null, false);
            if (result is { IsByComparison: true })
            {
                _registers.HintAtChangeLog();
            }
        }
        catch
        {
            (_isStandby, _hasFailed) = (false, true); // Then the lag rises, on every silo that cannot write.
            throw;
        }

        if (_isStandby)
        {
            Loop.ResetLag();
        }
    }

    private void Report(RegisterKey key, Exception failure)
    {
        var minute = Environment.TickCount64 / TimeSpan.MillisecondsPerMinute;
        _logged = (minute, minute == _logged.Minute ? _logged.Count + 1 : 1);
        if (_logged.Count <= LoggedPerMinute)
        {
            LogKeyFailed(failure, definition.Title, key.Text);
        }
    }

    [LoggerMessage(5200, LogLevel.Warning,
        "The {Target} cannot map '{Key}'. It goes on with all other keys, and tries this one again each minute.")]
    private partial void LogKeyFailed(Exception failure, string target, string key);
}
