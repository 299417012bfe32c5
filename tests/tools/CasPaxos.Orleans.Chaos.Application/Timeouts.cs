using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>Orleans' timeouts, scaled down so that seconds stand for an outage of hours.</summary>
public static class Timeouts
{
    /// <summary>Longer than an attempt to deliver an event and the inactivity of its stream together.</summary>
    public static readonly TimeSpan Outage = TimeSpan.FromSeconds(20);

    internal static readonly TimeSpan ReminderPeriod = Defaults.ReminderPeriodOr(seconds: 3);

    /// <param name="isCrowded">
    /// True if many silos share the cores. With short probes, those that start would be declared dead again and again.
    /// </param>
    internal static void Shorten(ISiloBuilder silo, bool isCrowded) => silo
        .Configure<HostOptions>(static host => host.ShutdownTimeout = Seconds(10))
        .Configure<SiloMessagingOptions>(static messaging =>
        {
            messaging.ResponseTimeout = messaging.SystemResponseTimeout = Seconds(5);
            messaging.MaxRequestProcessingTime = Seconds(15);
        })
        .Configure<ClusterMembershipOptions>(members =>
        {
            var factor = isCrowded ? 3 : 1;
            (members.ProbeTimeout, members.TableRefreshTimeout) = (factor * Seconds(2), factor * Seconds(3));
            members.IAmAliveTablePublishTimeout = factor * Seconds(4);
            members.DeathVoteExpirationTimeout = factor * Seconds(15);
        })
        .Configure<GrainCollectionOptions>(static grains =>
        {
            (grains.CollectionQuantum, grains.CollectionAge) = (Seconds(2), Seconds(12));
            grains.ActivationTimeout = grains.DeactivationTimeout = Seconds(8);
        })
        .Configure<ReminderOptions>(static reminders =>
            (reminders.MinimumReminderPeriod, reminders.RefreshReminderListPeriod) = (ReminderPeriod, Seconds(5)))
        .Configure<TransactionalStateOptions>(static transactions =>
        {
            transactions.LockTimeout = transactions.RemoteTransactionPingFrequency = Seconds(2);
            transactions.LockAcquireTimeout = transactions.PrepareTimeout = Seconds(3);
            transactions.ConfirmationRetryDelay = Seconds(2);
        });

    internal static void Shorten(StreamPullingAgentOptions agent) =>
        (agent.MaxEventDeliveryTime, agent.StreamInactivityPeriod) = (Seconds(3), Seconds(8));

    private static TimeSpan Seconds(int seconds) => TimeSpan.FromSeconds(seconds);
}
