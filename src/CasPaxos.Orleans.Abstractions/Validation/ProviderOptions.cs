using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Validation;

/// <summary>
/// Registers the options types of this project. As with Orleans' own providers, options are validated and logged when a
/// silo or client starts.
/// </summary>
internal static class ProviderOptions
{
    /// <summary>
    /// Adds options with their validation and their log entry. A second call for the same name adds nothing.
    /// </summary>
    /// <param name="services">The services of a silo or client.</param>
    /// <param name="name">Null for options without a name.</param>
    /// <typeparam name="TOptions">The type of the options.</typeparam>
    /// <typeparam name="TValidator">
    /// Validates them. It is created at the start and is not itself a service. So Orleans' own exception reports
    /// invalid options, whoever requests them first.
    /// </typeparam>
    public static OptionsBuilder<TOptions> AddProviderOptions<TOptions, TValidator>(
        this IServiceCollection services, string? name = null)
        where TOptions : class, new()
        where TValidator : class, IValidateOptions<TOptions>
    {
        name ??= Options.DefaultName;
        if (!services.Select(service => service.ImplementationInstance).OfType<OptionsCheck<TOptions, TValidator>>()
            .Any(known => known.Name == name))
        {
            services.AddSingleton<OptionsCheck>(new OptionsCheck<TOptions, TValidator>(name));
            services.PostConfigure<TOptions>(name, SettingPaths.ReadAll);
            services.TryAddEnumerable(
                ServiceDescriptor.Singleton<IConfigurationValidator, ProviderOptionsValidator>());
            if (name.Length == 0)
            {
                services.ConfigureFormatter<TOptions>();
            }
            else
            {
                services.ConfigureNamedOptionForLogging<TOptions>(name);
            }
        }

        return services.AddOptions<TOptions>(name);
    }
}
