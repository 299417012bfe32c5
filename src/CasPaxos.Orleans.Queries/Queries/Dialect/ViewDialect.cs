using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata.Conventions.Infrastructure;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// Makes Entity Framework's SQLite provider answer as LINQ over objects does. SQLite filters, joins, groups and sorts,
/// but .NET computes and compares the values whose meaning SQLite does not know.
/// </summary>
internal sealed class ViewDialect : IDbContextOptionsExtension
{
    private static readonly Callbacks Interceptor = new();

    public DbContextOptionsExtensionInfo Info => new Description(this);

    /// <summary>Call it after <c>UseSqlite</c>, whose services it replaces.</summary>
    public static DbContextOptionsBuilder<T> AddTo<T>(DbContextOptionsBuilder<T> options)
        where T : DbContext
    {
        ((IDbContextOptionsBuilderInfrastructure)options).AddOrUpdateExtension(new ViewDialect());
        return options.AddInterceptors(Interceptor);
    }

    public void ApplyServices(IServiceCollection services)
    {
        services
            .AddSingleton<IRelationalTypeMappingSourcePlugin, ViewTypeMappings>()
            .AddScoped<IConventionSetPlugin, CollatedTexts.Convention>()
            .AddScoped<IConventionSetPlugin, ImmutableLists>()
            .AddScoped<StoredForms>()
            .Replace(ServiceDescriptor.Singleton<IValueConverterSelector, DecimalConverters>())
            .Replace(ServiceDescriptor
                .Scoped<IRelationalSqlTranslatingExpressionVisitorFactory, DotNetTranslator.Factory>());
        Wrap<IQueryTranslationPostprocessorFactory, Collator.Factory>(services);
        Wrap<IAggregateMethodCallTranslatorProvider, FormAligner.Sums>(services);
        Wrap<IRelationalParameterBasedSqlProcessorFactory, HandwrittenSql.Factory>(services);
    }

    public void Validate(IDbContextOptions options)
    {
    }

    /// <summary>Replaces a service of SQLite's provider by one whose constructor takes it.</summary>
    private static void Wrap<TService, TWrapper>(IServiceCollection services)
        where TService : class
        where TWrapper : TService
    {
        var sqlite = services.Last(static one => one.ServiceType == typeof(TService)).ImplementationType!;
        services.Replace(ServiceDescriptor.Scoped<TService>(provider => ActivatorUtilities.CreateInstance<TWrapper>(
            provider, ActivatorUtilities.CreateInstance(provider, sqlite))));
    }

    private sealed class Callbacks : DbConnectionInterceptor
    {
        public override DbConnection ConnectionCreated(ConnectionCreatedEventData eventData, DbConnection result)
        {
            Collations.AddTo((SqliteConnection)result);
            DotNetFunction.AddTo((SqliteConnection)result);
            return result;
        }
    }

    private sealed class Description(ViewDialect dialect) : DbContextOptionsExtensionInfo(dialect)
    {
        public override bool IsDatabaseProvider => false;

        public override string LogFragment => "";

        public override int GetServiceProviderHashCode() => 0;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) => other is Description;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) =>
            debugInfo[nameof(ViewDialect)] = "1";
    }
}
