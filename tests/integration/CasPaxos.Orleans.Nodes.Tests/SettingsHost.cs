using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>An application's own host, with settings that can change and with its warnings about them.</summary>
internal sealed class SettingsHost : IDisposable
{
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(null);
    private readonly ConcurrentQueue<string> _warnings = new();

    /// <param name="settings">Each is a key, an equals sign and a value.</param>
    private SettingsHost(IEnumerable<string> settings)
    {
        _builder.Configuration.AddConfiguration(Parse(settings));
        _builder.Logging.AddProvider(new Log(_warnings));
    }

    public IHost Built => field ??= _builder.Build();

    public IServiceProvider Services => Built.Services;

    public static SettingsHost Silo(IEnumerable<string> settings, Action<ISiloBuilder>? configure = null)
    {
        var host = new SettingsHost(settings);
        host._builder.UseOrleans(configure
            ?? (silo => silo.UseCasPaxosCluster(silo.Configuration.GetSection("CasPaxos:Cluster"))));
        return host;
    }

    public static SettingsHost Client(IEnumerable<string> settings, Action<IClientBuilder>? configure = null)
    {
        var host = new SettingsHost(settings);
        host._builder.UseOrleansClient(configure
            ?? (client => client.UseCasPaxosCluster(client.Configuration.GetSection("CasPaxos:Cluster"))));
        return host;
    }

    public static IConfigurationRoot Parse(IEnumerable<string> settings) =>
        new ConfigurationBuilder().AddInMemoryCollection(settings.Select(setting => setting.Split('=', 2))
            .ToDictionary(parts => parts[0], string? (parts) => parts[1])).Build();

    public TOptions Get<TOptions>()
        where TOptions : class => Services.GetRequiredService<IOptions<TOptions>>().Value;

    /// <summary>Validates the settings as the start does, and returns the warnings about them.</summary>
    public string[] Validate()
    {
        Services.GetServices<IConfigurationValidator>().OfType<Validation.ProviderOptionsValidator>().Single()
            .ValidateConfiguration();
        return [.. _warnings];
    }

    /// <summary>Changes a setting, as a saved settings file does.</summary>
    public void Change(string key, string value)
    {
        _builder.Configuration[key] = value;
        ((IConfigurationRoot)_builder.Configuration).Reload();
    }

    public void Dispose() => Built.Dispose();

    private sealed class Log(ConcurrentQueue<string> warnings) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

        public void Dispose()
        {
        }

        IDisposable? ILogger.BeginScope<TState>(TState state) => null;

        void ILogger.Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (eventId.Id == 6100)
            {
                warnings.Enqueue(formatter(state, exception));
            }
        }
    }
}
