using System.Collections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Validation;

/// <summary>Connects options to the configuration.</summary>
internal static class HostSettings
{
    /// <summary>The section that contains all settings of this project, except those of Orleans' providers.</summary>
    public const string Root = "CasPaxos";

    /// <summary>
    /// Returns a section of the host's configuration. A builder that was made from a service collection has an empty
    /// configuration, and the host's is then among the services.
    /// </summary>
    public static IConfigurationSection Find(IConfiguration builder, IServiceProvider services, string path) =>
        (builder.GetSection(Root).Exists() ? builder : services.GetService<IConfiguration>() ?? builder)
            .GetSection(path);

    /// <summary>Sets options from a section that the application has named, and again when it changes.</summary>
    public static OptionsBuilder<TOptions> BindSection<TOptions>(
        this OptionsBuilder<TOptions> options, IConfiguration section, IEnumerable<string> others)
        where TOptions : class
    {
        ArgumentNullException.ThrowIfNull(section);
        options.Services.AddSingleton(new NamedSection<TOptions>((section as IConfigurationSection)?.Path));
        return options.Configure(settings => section.BindTo(settings, others)).Follow(_ => section);
    }

    /// <summary>Builds options again when the configuration of a section changes.</summary>
    public static OptionsBuilder<TOptions> Follow<TOptions>(
        this OptionsBuilder<TOptions> options, Func<IServiceProvider, IConfiguration> section)
        where TOptions : class
    {
        options.Services.AddSingleton<IOptionsChangeTokenSource<TOptions>>(
            services => new ConfigurationChangeTokenSource<TOptions>(section(services)));
        return options;
    }

    /// <summary>
    /// Takes the defaults of options from a section of the host's configuration, and again when it changes.
    /// </summary>
    public static OptionsBuilder<TOptions> DefaultTo<TOptions>(
        this OptionsBuilder<TOptions> options, IConfiguration builder, string path, IEnumerable<string> others)
        where TOptions : class, new() =>
        options.DefaultTo(new SettingsSource<TOptions>(services => Find(builder, services, path), others))
            .Follow(services => Find(builder, services, path));

    /// <summary>Takes the defaults of options from a source. A later source overrides an earlier one.</summary>
    public static OptionsBuilder<TOptions> DefaultTo<TOptions>(
        this OptionsBuilder<TOptions> options, SettingsSource<TOptions> source)
        where TOptions : class, new()
    {
        var services = options.Services;
        if (!services.Any(service => service.ServiceType == typeof(SettingsSource<TOptions>)))
        {
            // Options are configured in the order of the services, and the application may have added some already.
            services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<TOptions>, Defaults<TOptions>>());
            services.Insert(0, ServiceDescriptor.Singleton<IPostConfigureOptions<TOptions>, Defaults<TOptions>>());
        }

        services.AddSingleton(source);
        return options;
    }

    /// <summary>
    /// Sets single values before the application's code runs, so that the code wins. Lists come after it, and only if
    /// the code has left them empty: the application may bind the same section itself, and would add each item again.
    /// </summary>
    private sealed class Defaults<TOptions>(
        IServiceProvider services,
        IEnumerable<SettingsSource<TOptions>> sources,
        IEnumerable<SettingsMerge<TOptions>> merges) : IConfigureOptions<TOptions>, IPostConfigureOptions<TOptions>
        where TOptions : class, new()
    {
        public void Configure(TOptions options)
        {
            foreach (var source in sources)
            {
                _ = Bind(source, options); // Errors wait until the code has run.
            }

            ListsOf(options).ForEach(list => list.Clear());
        }

        public void PostConfigure(string? name, TOptions options)
        {
            foreach (var source in name == Options.DefaultName ? sources.Reverse() : [])
            {
                var defaults = new TOptions();
                Bind(source, defaults).ForEach(unread => Report(options, unread.Key, unread.Failure));
                var empty = ListsOf(options).Zip(ListsOf(defaults)).Where(pair => pair.First.Count == 0);
                foreach (var (list, items) in empty)
                {
                    items.Cast<object>().ToList().ForEach(item => list.Add(item));
                }

                merges.ToList().ForEach(merge => merge(options, defaults));
            }
        }

        /// <summary>Sets what can be read, and returns the other keys.</summary>
        private List<(string Key, Exception Failure)> Bind(SettingsSource<TOptions> source, TOptions options)
        {
            var section = source.Section(services).Clean(typeof(TOptions));
            var unread = new List<(string, Exception)>();
            foreach (var key in section.GetChildren())
            {
                try
                {
                    section.Only(key).BindTo(options, source.Others);
                }
                catch (OrleansConfigurationException failure)
                {
                    unread.Add((key.Key, failure));
                }
            }

            return unread;
        }

        /// <summary>
        /// A value that cannot be read is an error, unless the code has set this setting: the application may keep it
        /// in a format of its own. Access rules are always an error, because they apply in addition to those in code.
        /// </summary>
        private static void Report(TOptions options, string key, Exception failure)
        {
            var setting = SettingsBinder.Find(typeof(TOptions), key)!;
            var value = setting.GetValue(options);
            var isSet = value is IList list
                ? list.Count > 0 && setting.Name != "Access"
                : value?.ToString() != setting.GetValue(new TOptions())?.ToString();
            SettingsWarnings.Add(options, isSet ? $"{failure.Message} The value from code applies." : throw failure);
        }

        private static List<IList> ListsOf(TOptions options) =>
            [.. SettingsBinder.ListsOf(typeof(TOptions)).Select(list => (IList)list.GetValue(options)!)];
    }
}

/// <summary>A section with defaults for options.</summary>
/// <param name="Section">Finds the section.</param>
/// <param name="Others">Its keys that belong to other options.</param>
internal sealed record SettingsSource<TOptions>(
    Func<IServiceProvider, IConfiguration> Section, IEnumerable<string> Others);

/// <summary>A section that the application has named for options.</summary>
/// <param name="Path">Null for a whole configuration.</param>
internal sealed record NamedSection<TOptions>(string? Path);

/// <summary>Adds items of a default list to a list that the application has filled too.</summary>
internal delegate void SettingsMerge<in TOptions>(TOptions options, TOptions defaults);
