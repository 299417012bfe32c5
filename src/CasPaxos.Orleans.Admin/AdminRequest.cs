using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>The options that all long operations of <see cref="CasPaxosAdmin"/> share.</summary>
public abstract class AdminRequest
{
    /// <summary>The most registers in a second, 1 or more; null for the default of the same command.</summary>
    public int? Rate { get; init; }

    /// <summary>Gets sentences about the progress, and warnings.</summary>
    public IProgress<string>? Progress { get; init; }

    internal void Note(string text) => Progress?.Report(text);

    internal int? ReadRate() =>
        Rate is < 1 ? throw AdminException.Invalid($"Rate is {Rate}, but must be 1 or more.") : Rate;

    internal Pace ToPace(int? rateDefault = null) =>
        new(TimeProvider.System, ReadRate() ?? rateDefault, Progress is null ? null : ReportAsync)
        {
            HasDefaultRate = Rate is null,
        };

    private Task ReportAsync(JobProgress progress)
    {
        Note($"{progress.Done:N0}{(progress.Total is { } total ? $" of about {total:N0}" : "")} registers are done.");
        return Task.CompletedTask;
    }
}
