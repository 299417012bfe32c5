using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Validation;

/// <summary>Validates one options object before a silo or client starts.</summary>
internal abstract class OptionsCheck
{
    /// <summary>The warnings that the check has logged.</summary>
    public IReadOnlyList<string> Warnings { get; protected set; } = [];

    /// <summary>Empty for options without a name.</summary>
    public abstract string Name { get; }

    public abstract Type Type { get; }

    /// <summary>Returns the options as the process has first read them.</summary>
    public abstract object Read(IServiceProvider services);

    /// <summary>Returns the problems; null if there are none.</summary>
    public abstract OptionsValidationException? Find(IServiceProvider services);

    /// <summary>Creates the exception that stops the start.</summary>
    /// <param name="wrong">The problems, at least one. Each becomes an inner exception.</param>
    public static OrleansConfigurationException ToException(IReadOnlyList<OptionsValidationException> wrong) =>
        new(string.Join(' ', wrong.Select(Describe)), wrong.Count == 1 ? wrong[0] : new AggregateException(wrong));

    private static string Describe(OptionsValidationException wrong)
    {
        var name = wrong.OptionsName.Length == 0 ? "" : $" '{wrong.OptionsName}'";
        return MessageText.Shorten($"{wrong.OptionsType.Name}{name}: ") + wrong.Message;
    }
}

/// <summary>Validates the options of one type and name.</summary>
/// <param name="name">Empty for options without a name.</param>
internal sealed class OptionsCheck<TOptions, TValidator>(string name) : OptionsCheck
    where TOptions : class
    where TValidator : class, IValidateOptions<TOptions>
{
    private TOptions? _first;

    public override string Name => name;

    public override Type Type => typeof(TOptions);

    public override object Read(IServiceProvider services) => _first ??= Create(services);

    public override OptionsValidationException? Find(IServiceProvider services)
    {
        var options = Create(services);
        _first ??= options;
        SettingsWarnings.AddForSecrets(options);
        Warnings = [.. SettingsWarnings.Of(options)];
        SettingsWarnings.Log(
            options, services.GetRequiredService<ILoggerFactory>().CreateLogger(SettingsWarnings.Category));
        var result = ActivatorUtilities.CreateInstance<TValidator>(services).Validate(name, options);
        var failures = SettingsWarnings.FindRefusals(options).Concat(result.Failures ?? [])
            .Select(Redaction.Apply).ToList();
        return failures is [] ? null : new OptionsValidationException(name, typeof(TOptions), failures);
    }

    // A monitor would build the options after each change of the configuration, and throw there if they are wrong.
    // Providers with a name have one anyway, and share its options.
    private TOptions Create(IServiceProvider services) => name.Length == 0
        ? services.GetRequiredService<IOptionsFactory<TOptions>>().Create(name)
        : services.GetRequiredService<IOptionsMonitor<TOptions>>().Get(name);
}

/// <summary>Validates all options of this project together, so that an operator sees all mistakes at once.</summary>
internal sealed class ProviderOptionsValidator(IServiceProvider services, IEnumerable<OptionsCheck> checks)
    : IConfigurationValidator
{
    /// <exception cref="OrleansConfigurationException">Some settings are invalid. The message names each.</exception>
    public void ValidateConfiguration()
    {
        var wrong = checks.Select(check => check.Find(services)).OfType<OptionsValidationException>().ToList();
        if (wrong.Count > 0)
        {
            throw OptionsCheck.ToException(wrong);
        }
    }
}
