namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>
/// Campaigns change settings to finish sooner, which can hide a fault. With <c>CAMPAIGN_DEFAULTS=1</c> they do not.
/// The silos inherit this variable from the campaign.
/// </summary>
public static class Defaults
{
    public const string Variable = "CAMPAIGN_DEFAULTS";

    public static bool AreKept { get; } = Environment.GetEnvironmentVariable(Variable) == "1";

    /// <summary>Returns a change of options that does nothing while the defaults are kept.</summary>
    public static Action<T> Or<T>(Action<T> change) => AreKept ? static _ => { } : change;

    /// <summary>Returns a short period for reminders, or the shortest that Orleans allows by default.</summary>
    public static TimeSpan ReminderPeriodOr(int seconds) =>
        AreKept ? new ReminderOptions().MinimumReminderPeriod : TimeSpan.FromSeconds(seconds);
}
