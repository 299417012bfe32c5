using System.Text;
using System.Text.Json;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.Configuration.Json;

namespace CasPaxos.Silo;

/// <summary>
/// A settings file that tells of two mistakes which .NET hides: an edit that breaks the file while the silo runs, and
/// characters in another encoding.
/// </summary>
/// <param name="warn">Gets the warnings. The settings are read before there is a logger.</param>
internal sealed class SettingsFileSource(Action<string> warn) : JsonConfigurationSource
{
    public override IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        EnsureDefaults(builder);
        return new Provider(this, warn);
    }

    private sealed class Provider(SettingsFileSource source, Action<string> warn) : JsonConfigurationProvider(source)
    {
        private bool _hasLoaded;

        public override void Load(Stream stream)
        {
            var path = Source.FileProvider!.GetFileInfo(Source.Path!).PhysicalPath!;
            var text = "";
            try
            {
                text = SmallFile.ReadText(stream, SmallFile.DocumentBytesMax);
                using var copy = new MemoryStream(Encoding.UTF8.GetBytes(text));
                base.Load(copy);
            }
            catch (Exception failure) when (_hasLoaded
                && failure is FormatException or JsonException or InvalidOperationException or FileTooLargeException)
            {
                warn($"{SettingsFiles.Explain(path, text, failure)} Its earlier settings stay in use.");
                return;
            }

            _hasLoaded = true;
            foreach (var (key, _) in Data.Where(static one => one.Value?.Contains('\uFFFD') == true))
            {
                warn($"In {path}, {key} has a character that is not UTF-8, and is lost. Save the file as UTF-8.");
            }
        }
    }
}
