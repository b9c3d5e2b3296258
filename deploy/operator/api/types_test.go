package api

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/yaml"
)

type node struct {
	Properties map[string]node
	Items      *node
}

func compare(t *testing.T, path string, kind reflect.Type, schema node) {
	if kind.Kind() == reflect.Slice {
		compare(t, path, kind.Elem(), *schema.Items)
		return
	} else if kind.Kind() == reflect.Pointer {
		kind = kind.Elem()
	}
	if kind.Kind() != reflect.Struct || kind.Name() == "Time" {
		return
	}
	count := 0
	for _, field := range reflect.VisibleFields(kind) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
			property, exists := schema.Properties[name]
			if count++; !exists {
				t.Fatalf("the schema lacks %s.%s", path, name)
			}
			compare(t, path+"."+name, field.Type, property)
		}
	}
	if count != len(schema.Properties) {
		t.Errorf("the Go type lacks a field of %s", path)
	}
}

// The API server silently drops a field that the schema lacks.
func TestSchemasHaveTheFieldsOfTheTypes(t *testing.T) {
	for _, resource := range []any{Cluster{}, Topic{}, User{}, Backup{}} {
		kind := reflect.TypeOf(resource)
		var definition struct {
			Spec struct {
				Versions []struct {
					Schema struct{ OpenAPIV3Schema node }
				}
			}
		}
		file, err := os.Open("../../helm/dlog-operator/crds/" + strings.ToLower(kind.Name()) + "s.yaml")
		if err == nil {
			err = yaml.NewYAMLToJSONDecoder(file).Decode(&definition)
			file.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range []string{"Spec", "Status"} {
			field, _ := kind.FieldByName(part)
			schema := definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties[strings.ToLower(part)]
			compare(t, kind.Name()+"."+part, field.Type, schema)
		}
	}
}
