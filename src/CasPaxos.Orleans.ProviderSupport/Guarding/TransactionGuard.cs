using System.Reflection;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Overviews;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// Adds the guard that keeps Orleans' transactions whole. It does nothing until a grain has a transactional state, so
/// it does not matter whether, or when, the application adds transactions.
/// </summary>
/// <remarks>
/// The assembly of transactions may be missing or of another version. So only methods that are never inlined name its
/// types, and they run only if <see cref="Mismatch"/> is null.
/// </remarks>
internal sealed class TransactionGuard(IServiceCollection services)
{
    public const string Library = "Orleans.Transactions";

    private const string StateFactory = "Orleans.Transactions.Abstractions.ITransactionalStateFactory";

    private static readonly TimeSpan PingMin = TimeSpan.FromSeconds(10);

    /// <summary>Nobody chooses this value, so it shows that the application has chosen none.</summary>
    private static readonly TimeSpan PingUnset = PingMin + TimeSpan.FromTicks(1);

    private static readonly string? Mismatch = FindMismatch();

    private readonly List<Func<IServiceProvider, bool>> _storages = [];
    private bool _expectsStorage;

    /// <summary>Ask it when the services are complete.</summary>
    public bool HasTransactions => services.Any(static service => service.ServiceType.FullName == StateFactory);

    /// <summary>True once a storage has found that this Orleans lacks members which the drain needs.</summary>
    public bool IsUndrained { get; set; }

    /// <summary>Says why the guard cannot work on an Orleans; null if it can.</summary>
    public static string? FindProblem(LoadedOrleans orleans) => Mismatch
        ?? (OrleansMembers.FindMissing(orleans, static name => name == Library) is { } missing
            ? $"These members are missing or have changed: {missing}."
            : null);

    /// <param name="services">The services of a silo.</param>
    /// <param name="expectsStorage">True if the application may make storages without registering them.</param>
    public static TransactionGuard AddTo(IServiceCollection services, bool expectsStorage)
    {
        if (services.FirstOrDefault(static service => service.ServiceType == typeof(TransactionGuard))
            ?.ImplementationInstance is not TransactionGuard guard)
        {
            services.AddSingleton(guard = new TransactionGuard(services)).AddSingleton<GuardedGrains>();
            services.AddSingleton<SetupPart>(guard.Report);
            StopDrain.AddTo(services);
            if (Mismatch is null)
            {
                guard.Install();
            }
        }

        guard._expectsStorage |= expectsStorage;
        return guard;
    }

    /// <param name="wantsGuard">Reads the setting of one registered storage.</param>
    public void AddStorage(Func<IServiceProvider, bool> wantsGuard) => _storages.Add(wantsGuard);

    /// <summary>False if this silo expects no guarded state. Its transactions then stay as they are.</summary>
    public bool IsWanted(IServiceProvider provider) =>
        _storages is [] ? _expectsStorage : _storages.Exists(wantsGuard => wantsGuard(provider));

    /// <summary>Names the methods that only the interfaces have, or only the class; null if there are none.</summary>
    public static string? Compare(Type guard, params Type[] interfaces)
    {
        const BindingFlags Own = BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly;
        var different = guard.GetMethods(Own).Select(static method => $"{method}").ToHashSet();
        different.SymmetricExceptWith(
            interfaces.SelectMany(static one => one.GetMethods(Own)).Select(static method => $"{method}"));
        return different.Count == 0 ? null : $"These methods are new or gone: {string.Join("; ", different.Order())}.";
    }

    /// <summary>Shows the warning to <c>caspaxos check production</c>, also for a storage that is no service.</summary>
    private SiloSetup Report(SiloSetup setup) => !IsUndrained ? setup : setup with
    {
        Warnings = [.. setup.Warnings, "Transactions are not drained. Log event 4050 has the remedy."],
    };

    private static string? FindMismatch()
    {
        try
        {
            return CompareWithOrleans();
        }
        catch (Exception failure) when (failure is IOException or TypeLoadException or MissingMemberException)
        {
            return failure.Message;
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static string? CompareWithOrleans() =>
        Compare(typeof(GuardedCalls), typeof(ITransactionalResourceExtension), typeof(ITransactionManagerExtension))
        ?? Compare(typeof(GuardedStorageFactory), typeof(INamedTransactionalStateStorageFactory))
        ?? (GuardInstaller.ScopeField is null ? "An activation has no field with its services." : null);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Install()
    {
        services.AddSingleton<IConfigureGrainContextProvider, GuardInstaller>();
        services.AddSingleton<IActivationWorkingSetObserver>(
            static provider => provider.GetRequiredService<GuardedGrains>());
        services.PostConfigure<SystemTextJsonGrainStorageSerializerOptions>(
            static options => options.JsonSerializerOptions.Converters.Add(new ParticipantIdConverter()));

        // It comes first, so that the application's own values win wherever it sets them.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<TransactionalStateOptions>>(provider =>
            new ConfigureOptions<TransactionalStateOptions>(IsWanted(provider) ? Hasten : null)));
        services.PostConfigure<TransactionalStateOptions>(ChoosePing);
    }

    /// <summary>With Orleans' 60 s and 30 s, one lost message blocks a grain for a minute or more.</summary>
    private static void Hasten(TransactionalStateOptions options) =>
        (options.RemoteTransactionPingFrequency, options.ConfirmationRetryDelay) = (PingUnset, TimeSpan.FromSeconds(2));

    /// <summary>
    /// A coordinator without the guard must be asked only when it has dropped the lock. Otherwise it could answer
    /// "aborted", and then commit.
    /// </summary>
    private static void ChoosePing(TransactionalStateOptions options)
    {
        if (options.RemoteTransactionPingFrequency == PingUnset)
        {
            var usual = new TransactionalStateOptions().RemoteTransactionPingFrequency;
            options.RemoteTransactionPingFrequency =
                new(Math.Min(Math.Max(options.LockTimeout.Ticks, PingMin.Ticks), usual.Ticks));
        }
    }
}
