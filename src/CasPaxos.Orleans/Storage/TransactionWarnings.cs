using CasPaxos.Orleans.Direct.Transactions;
using CasPaxos.Orleans.Overviews;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Storage;

/// <summary>Warns if transactions on a storage are less safe than they seem.</summary>
internal sealed partial class TransactionWarnings(IServiceProvider services, string name)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly ILogger _logger = services.GetRequiredService<ILogger<TransactionWarnings>>();
    private bool _participates;
    private string? _problem;

    /// <summary>Adds the guard and its warnings. A storage can be added twice.</summary>
    public static void AddTo(IServiceCollection services, string name)
    {
        TransactionGuard.AddTo(services, expectsStorage: true).AddStorage(provider =>
            provider.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(name).GuardTransactions);
        services.TryAddKeyedSingleton(name, (provider, _) => new TransactionWarnings(provider, name));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(Find);
        services.AddSingleton<SetupPart>(provider => Find(provider).Report);

        TransactionWarnings Find(IServiceProvider provider) =>
            provider.GetRequiredKeyedService<TransactionWarnings>(name);
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (!Interlocked.Exchange(ref _participates, true))
        {
            Check(services.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(name));
        }
    }

    public void Check(CasPaxosGrainStorageOptions options)
    {
        if (services.GetService<TransactionGuard>() is not { HasTransactions: true })
        {
            return;
        }

        if (options.GuardTransactions && TransactionGuard.Problem is { } problem)
        {
            _problem = "Transactions are not guarded. Log event 4040 has the remedy.";
            LogUnguarded(name, problem);
        }
        else if (options.GuardTransactions && DrainInternals.Missing is [_, ..] missing)
        {
            _problem = "Transactions are not drained. Log event 4050 has the remedy.";
            LogUndrained(name, string.Join(", ", missing), OrleansCheck.Tested);
        }

        if (!options.SealedReads)
        {
            LogUnsealed(name);
        }
    }

    /// <summary>Shows the warning to <c>caspaxos check production</c>.</summary>
    private SiloSetup Report(SiloSetup setup) =>
        _problem is null ? setup : setup with { Warnings = [.. setup.Warnings.Union([_problem])] };

    [LoggerMessage(4040, LogLevel.Warning,
        "Storage {Name}: its transactions are not guarded, so Orleans can apply one to only some of its grains. " +
        "{Problem}")]
    private partial void LogUnguarded(string name, string problem);

    [LoggerMessage(4041, LogLevel.Warning,
        "Storage {Name} has SealedReads = false, and this silo uses transactions. If the storage has transactional " +
        "states, a transaction can be applied to only some of its grains. Remove the setting.")]
    private partial void LogUnsealed(string name);

    [LoggerMessage(4050, LogLevel.Warning,
        "Storage {Name}: its transactions stay whole, but a deactivation aborts them and can take minutes, because " +
        "Orleans lacks {Missing}. Use version {Tested} of all packages of Orleans, or a newer CasPaxos.Orleans.")]
    private partial void LogUndrained(string name, string missing, string tested);
}
