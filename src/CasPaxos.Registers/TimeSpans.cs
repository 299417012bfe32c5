namespace CasPaxos;

/// <summary>What <see cref="Math"/> has only for numbers.</summary>
internal static class TimeSpans
{
    public static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    public static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
