namespace CasPaxos.Testing;

/// <summary>
/// Notices a failed assertion or wait in the code that has created it, and in all that this calls afterwards. A
/// scope in a test's body ends before xunit knows the result.
/// </summary>
internal sealed class FailureWatch
{
    private static readonly AsyncLocal<FailureWatch?> Latest = new();

    private readonly FailureWatch? _earlier = Latest.Value;

    static FailureWatch() => AppDomain.CurrentDomain.FirstChanceException += static (_, thrown) =>
    {
        if (thrown.Exception.GetType() is { Namespace: "Xunit.Sdk", Name: not "SkipException" })
        {
            Report();
        }
    };

    public FailureWatch() => Latest.Value = this;

    public bool HasFailed { get; private set; }

    /// <summary>Tells all watches of the running test that it has failed.</summary>
    public static void Report()
    {
        for (var watch = Latest.Value; watch is not null; watch = watch._earlier)
        {
            watch.HasFailed = true;
        }
    }
}
