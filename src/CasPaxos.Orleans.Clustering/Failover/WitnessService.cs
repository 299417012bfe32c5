using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Services;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// What silos ask each other, such as indirect probes. Orleans derives its address from the full name, so that name is
/// released.
/// </summary>
[Alias("caspaxos.IWitnessService")]
internal interface IWitnessService : IGrainService
{
    [Alias("Ping")]
    Task PingAsync();

    /// <summary>Returns a <see cref="Finding"/>.</summary>
    [Alias("Examine")]
    Task<int> ExamineAsync(SiloAddress suspect, int? slot);

    /// <summary>Makes the silo read the membership, unless it has this version.</summary>
    [Alias("Refresh")]
    Task RefreshAsync(long version);

    /// <inheritdoc cref="Departure.ReleaseAsync"/>
    [Alias("Release")]
    Task ReleaseAsync(SiloAddress leaving);

    /// <summary>Returns the token for the heartbeat connection of a silo.</summary>
    [Alias("Expect")]
    Task<Guid> ExpectAsync(SiloAddress silo);

    /// <summary>Returns the suspects that answer this silo.</summary>
    [Alias("FindLiving")]
    Task<SiloAddress[]> FindLivingAsync(SiloAddress[] suspects);

    /// <summary>Returns the silos that answer no calls of this one.</summary>
    [Alias("FindUnreachable")]
    Task<SiloAddress[]> FindUnreachableAsync();
}

/// <summary>A grain service needs no directory, and answers while its silo is still joining.</summary>
internal sealed class WitnessService(GrainId id, Silo silo, ILoggerFactory loggers, IServiceProvider services)
    : GrainService(id, silo, loggers), IWitnessService, IIncomingGrainCallFilter
{
    public Task PingAsync() => Task.CompletedTask;

    public async Task<int> ExamineAsync(SiloAddress suspect, int? slot) => (int)await Task.Run(
        () => services.GetRequiredService<Prober>().ExamineAsync(suspect, slot, CancellationToken.None));

    public Task RefreshAsync(long version)
    {
        var membership = services.GetRequiredService<IClusterMembershipService>();
        return Detached.Run(() => membership.Refresh(new MembershipVersion(version)).AsTask());
    }

    public Task ReleaseAsync(SiloAddress leaving) =>
        Detached.Run(() => services.GetRequiredService<Departure>().ReleaseAsync(leaving));

    public Task<Guid> ExpectAsync(SiloAddress silo) =>
        Task.FromResult(services.GetRequiredService<HeartbeatReceiver>().Expect(silo));

    public Task<SiloAddress[]> FindLivingAsync(SiloAddress[] suspects) =>
        Detached.Run(() => services.GetRequiredService<Prober>().FindLivingAsync(suspects));

    public Task<SiloAddress[]> FindUnreachableAsync() =>
        Task.FromResult(services.GetRequiredService<ReachWatch>().FindUnreachable());

    public Task Invoke(IIncomingGrainCallContext context) =>
        context.SourceId is { } caller && (!caller.IsClient()
            || caller.Key.ToString().StartsWith(OrleansInternals.HostedClientPrefix, StringComparison.Ordinal))
            ? context.Invoke()
            : throw new UnauthorizedAccessException("Only silos may ask for probes.");
}
